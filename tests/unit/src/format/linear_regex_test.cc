#include "format/linear_regex.h"

#include <array>
#include <random>
#include <regex.h>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

constexpr auto kRegexItems = std::to_array<std::string_view>(
    {"a",     "b",      "K",           "s",      "_",           "1",           "-",
     " ",     "\u00e9", "\u00c9",      "\u00df", ".",           "\\.",         "\\w",
     "\\W",   "\\s",    "\\S",         "\\b",    "\\<",         "\\>",         "[a-c]",
     "[^a]",  "[]a]",   "[^]-]",       "[a\\]",  "[\u00e9_]",   "[A-Z]",       "[[:alpha:]]",
     "[!--]", "(a|b1)", "(|\u00e9 s)", "(a*b)",  "[[:upper:]]", "[[:space:]]", "[^[:alnum:]]",
     "|",     "*",      "+",           "?",      "{2}",         "{,2}",        "{1,}"});
constexpr auto kRegexLetters = std::to_array<std::string_view>(
    {"a",      "a",      "b",      "A",      "k",      "s",      "S",         "_",
     "1",      "-",      " ",      "\v",     ".",      "]",      "\\",        "\u00e9",
     "\u00c9", "\u00df", "\u017f", "\u212a", "\u2003", "\u4e2d", "\U0001F600"});

/// Returns how many of the random expressions RE2 has matched.
int compare_with_regexec(locale_t utf8, int expressions) {
  std::mt19937 random(static_cast<unsigned>(expressions));
  const auto pick = [&](const auto& from, std::size_t most) {
    std::string out;
    for (std::size_t n = random() % (most + 1); n > 0; --n)
      out += from[random() % from.size()];
    return out;
  };
  int translated = 0;
  for (int i = 0; i < expressions && !testing::Test::HasFailure(); ++i) {
    const std::string expression =
        (i % 3 == 0 ? "^" : "") + pick(kRegexItems, 4) + (i % 5 == 0 ? "$" : "");
    const bool ignore_case = i % 4 == 0;
    regex_t reference;
    if (::regcomp(&reference, expression.c_str(),
                  REG_EXTENDED | REG_NOSUB | (ignore_case ? REG_ICASE : 0)) != 0)
      continue;
    const LinearRegex linear(expression, ignore_case, utf8);
    translated += linear.finds("").has_value() ? 1 : 0;
    for (int n = 0; n < 40; ++n) {
      const std::string text = pick(kRegexLetters, 5);
      const bool expected = ::regexec(&reference, text.c_str(), 0, nullptr, 0) == 0;
      EXPECT_EQ(linear.finds(text).value_or(expected), expected)
          << "'" << expression << "' in '" << text << "', ignoring case: " << ignore_case;
    }
    ::regfree(&reference);
  }
  return translated;
}

TEST(LinearRegex, AgreesWithTheCLibraryOnBytes) {
  EXPECT_GT(compare_with_regexec(nullptr, 5000), 3500);
}

TEST(LinearRegex, AgreesWithTheCLibraryOnUtf8) {
  locale_t utf8 = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  ASSERT_NE(utf8, nullptr);
  locale_t before = ::uselocale(utf8);
  EXPECT_GT(compare_with_regexec(utf8, 300), 180);
  ::uselocale(before);
  ::freelocale(utf8);
}

TEST(LinearRegex, LeavesWhatItCannotSayToTheCLibrary) {
  for (const char* other : {R"((a)\1)", R"(a\B)", R"(\<.)", "[[.a.]]", "a{1001}", "a{01}", "a)"})
    EXPECT_EQ(LinearRegex(other, false, nullptr).finds("aa"), std::nullopt) << other;
  EXPECT_EQ(LinearRegex(R"(a.*z\B)", false, nullptr).finds("aa"), false);
  EXPECT_EQ(LinearRegex("a$", false, nullptr).finds("a\n"), false);
  EXPECT_EQ(LinearRegex("a.b", false, nullptr).finds("a\nb"), true);
}

}  // namespace
}  // namespace spool
