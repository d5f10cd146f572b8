#include "base/properties.h"

#include <gtest/gtest.h>

#include "base/decode_text.h"
#include "client/config/settings.h"

namespace spool {
namespace {

using namespace std::string_view_literals;

std::string client_property(std::string_view file, std::string_view name) {
  remote::Settings out;
  if (const auto done = remote::read_settings(file, "f", std::nullopt, out); !done)
    return done.error().message();
  return out.find(name) == nullptr ? "unset" : *out.find(name);
}

TEST(DecodeText, NormalizesEncodingsAndLineEnds) {
  for (const auto bytes : {"x\ny"sv, "x\r\ny"sv, "\xEF\xBB\xBFx\ry"sv, "\xFF\xFEx\0\n\0y\0"sv,
                           "\xFE\xFF\0x\0\n\0y"sv, "x\0\n\0y\0"sv})
    EXPECT_EQ(decode_text(bytes, "f").value_or("error"), "x\ny");
  for (const auto bytes : {"\xFF\xFEx"sv, "\xFE\xFF\xD8\0"sv, "\xFF\xFE\0\0x\0\0\0"sv, "xyz\0"sv})
    EXPECT_FALSE(decode_text(bytes, "f"));
}

TEST(JavaProperties, SeparatorsCommentsAndContinuations) {
  for (const auto* const file : {"a.k=v w", " a.k : v w ", "a.k\tv w", "! c\\\na.k v w",
                                 "a.k=v \\\r\n  w", "a.k=v w\\", "a.j=\\\\\na.k=v w"})
    EXPECT_EQ(client_property(file, "a.k"), "v w") << file;
}

TEST(JavaProperties, BackslashesAreEscapesOnlyInJavaFiles) {
  EXPECT_EQ(client_property("a.k=a\\tb\\user", "a.k"), "a\\tb\\user");
  EXPECT_EQ(client_property("a.k=a\\tb\\:\\\\\nmax.poll.records=1", "a.k"), "a\tb:\\");
  EXPECT_EQ(client_property("sasl.password=a\\b\nmax.poll.records=1", "sasl.password"), "a\\b");
  EXPECT_EQ(client_property("a.k:\\u00e9\\u20AC\\ud83d\\ude00", "a.k"),
            "\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80");
  EXPECT_EQ(client_property("\na.k:\\user", "a.k"),
            "'f', line 2: malformed \\uXXXX escape; write a backslash as \\\\");
}

TEST(JavaProperties, JaasQuoting) {
  const std::map<std::string, std::string> forms{
      {"=pw", "pw"},          {" = 'a \";b'", "a \";b"},
      {R"(\=\"pw\")", "pw"},  {R"(="a\\"b")", "a\"b"},
      {R"(="a\"b")", "a\"b"}, {R"(="a\\\\b")", "a\\b"},
      {R"(="a\\b")", "a\\b"}, {"=\"x password='y'\" /* password=z */", "x password='y'"}};
  for (const auto& [form, password] : forms)
    EXPECT_EQ(client_property("sasl.jaas.config=a.B required username=u password" + form + ";",
                              "sasl.password"),
              password)
        << form;
}

TEST(JavaProperties, LimitsTheNumberOfProperties) {
  std::string file;
  for (std::size_t i = 0; i < kPropertiesCountMax; ++i)
    file += "k=v\n";
  EXPECT_TRUE(parse_properties(file, "f"));
  EXPECT_FALSE(parse_properties(file + "k=v", "f"));
}

}  // namespace
}  // namespace spool
