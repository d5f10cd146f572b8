/// The output half of json_record.h.

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>

#include "base/encoding.h"
#include "format/byte_scan.h"
#include "format/json_record.h"
#include "format/utf8.h"

namespace spool {
namespace {

/// For each byte: '\0' as it is, 'u' as \u00XX, else the letter behind the backslash.
constexpr std::array<char, 256> kEscapes = [] {
  std::array<char, 256> table{};
  for (std::size_t c = 0; c < 0x20; ++c)
    table[c] = 'u';
  table['\b'] = 'b';
  table['\f'] = 'f';
  table['\n'] = 'n';
  table['\r'] = 'r';
  table['\t'] = 't';
  table['"'] = '"';
  table['\\'] = '\\';
  return table;
}();

constexpr ShuffleTable kInsertBackslashes = [] {
  ShuffleTable table;
  for (std::size_t mask = 0; mask < 256; ++mask)
    for (char i = 0; i < 8; ++i) {
      if ((mask >> i & 1) != 0) table.order[mask][table.size[mask]++] = 8;
      table.order[mask][table.size[mask]++] = i;
    }
  return table;
}();

/// Returns the end of the output, and may overwrite kScanBytes beyond it. Sets `non_ascii` if the
/// text has such a byte.
[[gnu::always_inline]] inline char* escape_json(std::string_view text, char* to, bool& non_ascii) {
  const auto bytewise = [&](const char* from, std::size_t size) {
    for (const char c : std::string_view(from, size)) {
      const auto byte = static_cast<unsigned char>(c);
      const char escape = kEscapes[byte];
      non_ascii |= byte >= 0x80;
      *to++ = escape == 0 ? c : '\\';
      if (escape == 0) continue;
      *to++ = escape;
      if (escape == 'u')
        for (const int digit : {0, 0, byte >> 4, byte & 0xf})
          *to++ = "0123456789abcdef"[digit];
    }
  };
  if (text.size() < 16 || !can_shuffle()) {
    bytewise(text.data(), text.size());
    return to;
  }
  ByteVector all{};
  const auto block = [&](ByteVector v, const char* from, std::size_t size) {
    if (high_bits(v <= 0x1f) != 0) [[unlikely]]
      return bytewise(from, size);
    all |= v;
    const std::uint32_t mask = high_bits((v == '"') | (v == '\\')) & ((1U << size) - 1);
    to = kInsertBackslashes.apply(v, mask, to) - (16 - size);
  };
  for (; text.size() > 16; text.remove_prefix(16))
    block(load_vector(text.data()), text.data(), 16);
  // The last block overlaps the previous one, so that nothing beyond the text is read.
  constexpr ByteVector kInOrder{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
  const auto overlap = static_cast<unsigned char>(16 - text.size());
  block(shuffle_bytes(load_vector(text.data() - overlap), (kInOrder + overlap) & 15), text.data(),
        text.size());
  non_ascii |= high_bits(all) != 0;
  return to;
}

constexpr auto kFourDigits = [] {
  std::array<std::array<char, 4>, 10'000> table{};
  const auto digit = [](std::size_t n) { return static_cast<char>('0' + n % 10); };
  for (std::size_t n = 0; n < table.size(); ++n)
    table[n] = {digit(n / 1000), digit(n / 100), digit(n / 10), digit(n)};
  return table;
}();

/// As std::to_chars(), in about half the steps for offsets and timestamps.
[[gnu::always_inline]] inline char* put_json_number(std::int64_t n, char* to) {
  if (n < 10'000) return std::to_chars(to, to + 20, n).ptr;
  const auto u = static_cast<std::uint64_t>(n);
  const auto lead = [&](std::uint64_t v) {
    to = std::to_chars(to, to + 8, static_cast<unsigned>(v)).ptr;
  };
  const auto four = [&](std::uint64_t v) {
    to = std::copy_n(kFourDigits[v % 10'000].data(), 4, to);
  };
  if (u >= 1'000'000'000'000) {
    lead(u / 1'000'000'000'000);
    four(u / 100'000'000);
    four(u / 10'000);
  } else {
    lead(u / 10'000);
  }
  four(u);
  return to;
}

/// Collects small writes on the stack, because appending each to a string costs more than
/// formatting it. Only bytes() checks for room: it leaves kFrame bytes for raw() and number().
class JsonStackWriter {
 public:
  static constexpr std::size_t kChunk = 384;
  static constexpr std::size_t kFrame = 256;
  static constexpr std::ptrdiff_t kFlushAt = 1024;
  using Space = std::array<char, kFlushAt + 6 * kChunk + kFrame>;

  JsonStackWriter(Space& space, std::string& out) : begin_(space.data()), at_(begin_), out_(out) {}

  void raw(std::string_view text) {
    __builtin_memcpy(at_, text.data(), text.size());
    at_ += text.size();
  }
  [[gnu::always_inline]] void number(std::int64_t n) { at_ = put_json_number(n, at_); }
  [[gnu::always_inline]] void bytes(const std::optional<std::string_view>& text) {
    if (at_ - begin_ >= kFlushAt) flush();
    if (!text) return raw("null");
    if (string(*text)) return;
    raw(R"({"base64":")");
    flush();
    append_base64(*text, Padding::kPadded, out_);
    raw(R"("})");
  }
  [[gnu::always_inline]] void data(const std::optional<std::string_view>& text, bool is_json) {
    if (!is_json || !text) [[likely]]
      return bytes(text);
    flush();
    out_ += *text;
  }
  void flush() {
    out_.append(begin_, static_cast<std::size_t>(at_ - begin_));
    at_ = begin_;
  }

 private:
  /// Writes nothing and returns false if the text is not UTF-8.
  [[gnu::always_inline]] bool string(std::string_view text) {
    const bool chunked = text.size() > kChunk;
    if (chunked && !is_utf8(text)) return false;
    char* const start = at_;
    bool non_ascii = false;
    raw("\"");
    for (std::size_t done = 0; done < text.size(); done += kChunk) {
      if (done > 0) flush();
      at_ = escape_json(text.substr(done, kChunk), at_, non_ascii);
    }
    raw("\"");
    if (chunked || !non_ascii || is_utf8(text)) return true;
    at_ = start;
    return false;
  }

  char* const begin_;
  char* at_;
  std::string& out_;
};

}  // namespace

void append_json_bytes(std::string_view bytes, std::string& out) {
  JsonStackWriter::Space space;
  JsonStackWriter json(space, out);
  json.bytes(bytes);
  json.flush();
}

[[gnu::flatten]] void append_json_record(const RecordContext& context, std::string& out,
                                         SchemaParts embedded) {
  const RecordView& record = *context.record;
  JsonStackWriter::Space space;
  JsonStackWriter json(space, out);
  json.raw(R"({"topic":)");
  json.bytes(context.topic);
  json.raw(R"(,"partition":)");
  json.number(context.partition);
  json.raw(R"(,"offset":)");
  json.number(record.offset.value());
  json.raw(R"(,"timestamp":)");
  json.number(record.timestamp.value());
  json.raw(R"(,"timestamp_type":")");
  json.raw({context.append_time() ? "append" : "create", 6});
  json.raw(R"(","key":)");
  json.data(record.key, embedded.key);
  json.raw(R"(,"value":)");
  json.data(record.value, embedded.value);
  json.raw(R"(,"headers":[)");
  for (const HeaderView& header : *record.headers) {
    if (&header != record.headers->data()) json.raw(",");
    json.raw("[");
    json.bytes(header.name);
    json.raw(",");
    json.bytes(header.value);
    json.raw("]");
  }
  json.raw("]}");
  json.flush();
}

}  // namespace spool
