#include "format/pattern.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

/// What is said against an expression; "" when it is fine.
std::string pattern_refusal(const std::string& text) {
  const auto compiled = Regex::compile(text, "--grep");
  if (compiled) return "";
  EXPECT_EQ(compiled.error().code, Errc::kUsage);
  return compiled.error().message();
}

TEST(Pattern, WhatTheLibraryWouldTakeForALetterIsRefused) {
  EXPECT_EQ(pattern_refusal(R"(\d+)"),
            R"(--grep '\d+': POSIX regular expressions do not support \d; write [0-9])");
  EXPECT_EQ(pattern_refusal(R"(x\D)"),
            R"(--grep 'x\D': POSIX regular expressions do not support \D; write [^0-9])");
  EXPECT_EQ(
      pattern_refusal(R"([\d.]+)"),
      R"(--grep '[\d.]+': POSIX regular expressions do not support \d in brackets; write 0-9)");
  for (const char* bad : {R"(\t)", R"(\x41)", R"(a\0)", R"(\Qa\E)", R"([^]\w])", R"(\pL)"})
    EXPECT_NE(pattern_refusal(bad), "") << bad;
}

TEST(Pattern, WhatItKnowsIsTaken) {
  for (const char* good :
       {R"(\w+\s\W\S\bx\B)", R"(\.\*\[\]\(\)\{\}\|\\d\^\$\/\-\")", R"((a)\1)", R"([\.])", R"([]\])",
        R"([[:digit:]\]x)", R"(\<a\>)", "", "[^]]d", R"([a\]d)"})
    EXPECT_EQ(pattern_refusal(good), "") << good;
  EXPECT_NE(pattern_refusal("a("), "");
  EXPECT_NE(pattern_refusal("[a"), "");
}

TEST(Pattern, ANameHasToMatchAsAWhole) {
  const auto pattern = Regex::compile_whole("a|bc*", "--regex");
  ASSERT_TRUE(pattern);
  for (const char* name : {"a", "b", "bcc"})
    EXPECT_TRUE(pattern->matches(name)) << name;
  for (const char* name : {"ab", "xa", "abc", ""})
    EXPECT_FALSE(pattern->matches(name)) << name;
  EXPECT_FALSE(Regex::compile_whole("a)(b", "--regex"));
  EXPECT_FALSE(Regex::compile_whole(R"(t\d)", "--regex"));
}

TEST(Pattern, ANulByteIsACharacter) {
  const std::string text("abc\0def", 7);
  for (const char* glob : {"*def", "abc?def", "abc*", "abc[!x]def", "abc[[:cntrl:]]def"})
    EXPECT_TRUE(glob_matches(glob, text)) << glob;
  for (const char* glob : {"abc", "abcdef", "*abc", "abc[x]def",
                           "abc\x01"
                           "def"})
    EXPECT_FALSE(glob_matches(glob, text)) << glob;
  for (const char* found : {"c.d", "^abc.def$", "^a.*f$", "c[^x]d"})
    EXPECT_TRUE(Regex::compile(found, "--grep")->matches(text)) << found;
  for (const char* not_found : {"abc$", "^def", "cd",
                                "c\x01"
                                "d"})
    EXPECT_FALSE(Regex::compile(not_found, "--grep")->matches(text)) << not_found;
}

}  // namespace
}  // namespace spool
