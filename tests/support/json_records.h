#pragma once
/// Generates series of JSON records for ScanComparison, whose paths use the same names.

#include <array>
#include <cstdint>
#include <initializer_list>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace spool::test {

class JsonRecords {
 public:
  explicit JsonRecords(std::uint32_t seed) : random_(seed) {}

  /// Returns a few valid objects, and then variants of them: some with other values between the
  /// same gaps, and some with damage.
  [[nodiscard]] std::vector<std::string> series() {
    constexpr std::size_t kLayouts = 3;
    constexpr std::size_t kRecords = 24;
    std::vector<std::string> layouts;
    std::vector<std::string> records;
    while (layouts.size() < kLayouts) {
      layouts.push_back(blanks());
      layouts.back() += container('{', 0);
      layouts.back() += blanks();
    }
    for (std::size_t i = 0; i < kRecords; ++i) {
      records.push_back(filled(layouts[i % kLayouts]));
      if (i >= kLayouts && below(2) == 0) damage(records.back());
    }
    return records;
  }

 private:
  // In a layout, these stand for the values that differ between its records.
  static constexpr char kStringSlot = '$';
  static constexpr char kNumberSlot = '#';
  static constexpr char kWordSlot = '?';

  std::size_t below(std::size_t limit) { return random_() % limit; }
  std::string one_of(std::initializer_list<std::string_view> choices) {
    return std::string(choices.begin()[below(choices.size())]);
  }
  std::string blanks() { return below(8) == 0 ? one_of({" ", "\t", "\r\n  "}) : ""; }

  /// Names repeat, have several spellings, and make gaps of one, two and three vectors.
  std::string name() {
    if (below(3) != 0) return one_of({"a", "a", "b", "b", "c", "u"});
    return one_of({"", R"(\u0061)", R"(\u0062)", "\u00e9\\\"", R"(\u00e9\u0022)", R"(a\":{\"b)",
                   "twelve bytes", "a name of 19 bytes.",
                   "a name that needs more than two vectors"});
  }

  std::string container(char open, int depth) {
    std::string out = open + blanks();
    for (std::size_t left = below(depth == 0 ? 7 : 4); left > 0; --left) {
      if (open == '{') {
        out += '"' + name() + '"';
        out += blanks() + ':';
      }
      out += blanks();
      if (depth < 3 && below(5) < 2)
        out += container(below(3) == 0 ? '[' : '{', depth + 1);
      else
        out += std::array{kStringSlot, kNumberSlot, kWordSlot}[below(3)];
      out += blanks();
      if (left > 1) out += ',';
    }
    return out + (open == '{' ? '}' : ']');
  }

  /// The runs of letters put the escapes at each position of a block of 64 bytes.
  std::string string() {
    std::string out = "\"";
    for (std::size_t left = below(6); left > 0; --left) {
      out.append(below(2) == 0 ? below(70) : 0, 'x');
      out +=
          one_of({"", R"(\",)", "}", "\u00e9", "\U0001f600", R"(\\)", R"(\\\\\")", R"(\n)", R"(\/)",
                  R"(\b\f)", R"(\u0000)", R"(\u20AC)", R"(\ud83d\ude00)", R"(\\ud83d)"});
    }
    return out + '"';
  }

  std::string filled(std::string_view layout) {
    std::string out;
    for (const char c : layout) {
      if (c == kStringSlot)
        out += string();
      else if (c == kNumberSlot)
        out += one_of({"0", "-0", "7", "-12.50", "1e3", "0.5E-2", "2e+10", "12345678901234567890"});
      else if (c == kWordSlot)
        out += one_of({"true", "false", "null"});
      else
        out += c;
    }
    return out;
  }

  /// Inserts, replaces or deletes bytes, or truncates the record. The result may still be valid.
  void damage(std::string& record) {
    using namespace std::string_view_literals;
    if (below(32) == 0) {
      record.insert(0, "\xef\xbb\xbf");
      return;
    }
    const std::size_t at = below(record.size() + 1);
    const std::size_t removed = std::array<std::size_t, 5>{0, 0, 1, 1, record.size()}[below(5)];
    record.replace(
        at, removed,
        one_of({"",  "\"", "\\",   "\\u",  "\\ud83d", "\\ude00", "{",    "}",           "[",
                "]", ",",  ":",    " ",    "0",       "-",       ".",    "e",           "a",
                "/", "\n", "\0"sv, "\x1f", "\xc3",    "\xff",    "null", "\xed\xa0\x80"}));
  }

  std::mt19937 random_;
};

}  // namespace spool::test
