/// Byte by byte against what Kafka's own client library writes: tests/wire/judge makes the file.

#include <cstdint>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <zstd.h>

#include "protocol/api.h"
#include "wire/support/cases.h"

namespace spool::wire {
namespace {

enum class Kind : std::uint8_t {
  kFull = 0,
  kNulls = 1,
  kDefaults = 2,
  kDefaultElements = 3,
  kHeaderVersions = 255
};

struct Golden {
  std::string name;
  std::int16_t version = 0;
  Kind kind{};
  std::string bytes;
};

std::vector<Golden> load() {
  std::ifstream file(SPOOL_WIRE_GOLDEN, std::ios::binary);
  const std::string packed{std::istreambuf_iterator<char>(file), {}};
  const auto size = ZSTD_getFrameContentSize(packed.data(), packed.size());
  EXPECT_LT(size, 10'000'000U) << SPOOL_WIRE_GOLDEN;
  if (size >= 10'000'000U) return {};
  std::string text(size, '\0');
  EXPECT_EQ(ZSTD_decompress(text.data(), text.size(), packed.data(), packed.size()), size);
  std::vector<Golden> all;
  std::size_t at = 0;
  const auto byte = [&] { return static_cast<std::uint8_t>(text.at(at++)); };
  const auto take = [&](std::size_t n) {
    EXPECT_LE(n, text.size() - at);
    const std::string part = text.substr(at, n);
    at += n;
    return part;
  };
  while (at < text.size()) {
    Golden golden;
    golden.name = take(byte());
    golden.version = byte();
    golden.kind = Kind{byte()};
    const auto length = load_be<std::uint32_t>(as_bytes(take(4)).data());
    golden.bytes = take(length);
    all.push_back(std::move(golden));
  }
  return all;
}

/// The rule that the judge follows too: the nth value of a message follows from n and its type.
class RuleSource : public Source {
 public:
  explicit RuleSource(bool nulls) : nulls_(nulls) {}

  std::uint64_t number(unsigned bits, bool is_signed) override {
    ++n_;
    switch (bits) {
      case 8:
        return n_ % 100 + 1;
      case 16:
        return (is_signed ? 1000 : 40'000) + n_;
      case 32:
        return (is_signed ? 100'000 : 3'000'000'000) + n_;
      default:
        return 1'000'000'000'000 + n_;
    }
  }
  bool truth() override { return ++n_ % 2 == 1; }
  double real() override { return static_cast<double>(++n_) + 0.5; }
  Uuid uuid() override {
    Uuid::Raw raw{0x11, 0x22, 0x33, 0x44, 0x55, 0x66, 0x77, 0x88};
    store_be(reinterpret_cast<std::byte*>(raw.data() + 8), ++n_);
    return Uuid::from(raw);
  }
  std::string_view text() override { return kept_.keep(fmt::format("s{}", ++n_)); }
  Bytes bytes() override { return as_bytes(kept_.keep(fmt::format("b{}", ++n_))); }
  Bytes records() override { return as_bytes(kept_.keep(fmt::format("r{}", ++n_))); }
  std::size_t count() override { return nulls_ ? 1 : 2; }
  bool null() override { return nulls_; }

 private:
  bool nulls_;
  std::uint64_t n_ = 0;
  Scratch kept_;
};

std::string hex(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    text += c >= 'a' && c <= 'z' ? std::string(1, c)
                                 : fmt::format("{:02X}", static_cast<unsigned char>(c));
    text += ' ';
  }
  return text;
}

TEST(WireGolden, KafkaWritesTheSameBytes) {
  std::map<std::string, std::set<int>> seen;
  for (const Golden& golden : load()) {
    if (golden.kind == Kind::kHeaderVersions) continue;
    const Case* c = find_case(golden.name);
    if (c == nullptr) {
      ADD_FAILURE() << "no message " << golden.name;
      continue;
    }
    SCOPED_TRACE(fmt::format("{} version {} kind {}", golden.name, golden.version,
                             static_cast<int>(golden.kind)));
    seen[golden.name].insert(golden.version);
    RuleSource source(golden.kind == Kind::kNulls);
    Output out;
    Result<> written;
    if (golden.kind == Kind::kDefaults) {
      written = c->write_default(golden.version, out);
    } else if (golden.kind == Kind::kDefaultElements) {
      written = c->write_default_elements(golden.version, out);
    } else {
      written = c->write_filled(source, golden.version, out);
    }
    EXPECT_TRUE(written) << written.error().message();
    EXPECT_EQ(hex(out.bytes.text()), hex(golden.bytes));
    Output again;
    const auto rewritten = c->rewrite(as_bytes(golden.bytes), golden.version, again);
    EXPECT_TRUE(rewritten) << rewritten.error().message();
    EXPECT_EQ(hex(again.bytes.text()), hex(golden.bytes));
  }
  // Nothing that we describe goes unjudged.
  for (const Case& c : all_cases()) {
    for (int v = c.api.versions.first; v <= c.api.versions.last; ++v)
      EXPECT_TRUE(seen[c.name].contains(v)) << c.name << " version " << v;
  }
}

TEST(WireGolden, HeadersHaveTheVersionsThatKafkaGivesThem) {
  std::size_t seen = 0;
  for (const Golden& golden : load()) {
    if (golden.kind != Kind::kHeaderVersions) continue;
    SCOPED_TRACE(fmt::format("{} version {}", golden.name, golden.version));
    for (const Api& api : kafka::kApis) {
      if (api.name != golden.name) continue;
      ++seen;
      EXPECT_TRUE(api.versions.has(golden.version));
      EXPECT_EQ(kafka::request_header_version(api, golden.version), golden.bytes.at(0));
      EXPECT_EQ(kafka::response_header_version(api, golden.version), golden.bytes.at(1));
    }
  }
  std::size_t described = 0;
  for (const Api& api : kafka::kApis)
    described += static_cast<std::size_t>(api.versions.last - api.versions.first + 1);
  EXPECT_EQ(seen, described);
}

}  // namespace
}  // namespace spool::wire
