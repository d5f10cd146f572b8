#include "format/text_decoder.h"

#include <random>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Converts `input` in random pieces, and returns its lines, with "bad" for each invalid one.
std::vector<std::string> decoded_lines(std::string_view input, std::mt19937& random) {
  TextDecoder decoder({TextDecoder::Marks::kDropped});
  std::vector<std::string> lines;
  Buffer buffer;
  while (!input.empty()) {
    const std::size_t before = buffer.size();
    buffer.append(as_bytes(input.substr(0, 1 + random() % 9)));
    input.remove_prefix(buffer.size() - before);
    EXPECT_TRUE(decoder.convert(buffer, before, input.empty()));
    for (std::size_t end = 0; (end = buffer.text().find('\n')) != std::string_view::npos;) {
      const std::string_view line = buffer.text().substr(0, end);
      const bool is_valid = decoder.invalid_in(buffer.text()).find(line) == std::string_view::npos;
      lines.emplace_back(is_valid ? line : "bad");
      buffer.consume_front(end + 1);
    }
  }
  return lines;
}

TEST(TextDecoder, FindsExactlyTheLinesWithInvalidCharactersHoweverTheInputIsRead) {
  using std::string_view_literals::operator""sv;
  // A NUL is valid, although it is also what stands for a lone surrogate.
  const std::vector<std::pair<std::string_view, std::string_view>> samples{
      {""sv, ""},
      {"a\0\0\0"sv, "a\0"sv},
      {"\x3d\xd8\x00\xde"sv, "\U0001f600"},
      {"a\0\x3d\xd8"sv, "bad"},
      {"\x00\xde\xe9\0"sv, "bad"}};
  for (unsigned seed = 1; seed <= 200; ++seed) {
    std::mt19937 random(seed);
    std::string input = "\xff\xfe";
    std::vector<std::string> wanted;
    for (int line = 0; line < 20; ++line) {
      const auto& [bytes, text] = samples[random() % samples.size()];
      (input += bytes) += "\n\0"sv;
      wanted.emplace_back(text);
    }
    ASSERT_EQ(decoded_lines(input, random), wanted) << "seed " << seed;
  }
}

}  // namespace
}  // namespace spool
