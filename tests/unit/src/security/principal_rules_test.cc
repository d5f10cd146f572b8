#include "security/principal_rules.h"

#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace spool::security {
namespace {

std::string mapped_name(std::string_view rules, std::string_view subject) {
  const auto parsed = PrincipalRules::parse(rules);
  if (!parsed) return "invalid";
  const auto name = parsed->map(subject);
  return name ? *name : "denied";
}

TEST(PrincipalRules, FirstWholeMatchWins) {
  constexpr std::string_view kRules =
      "RULE:^CN=(.*?),OU=Apps.*$/$1/L ,\n RULE:CN=(\\w+),O=(\\w+)/$1@$2/U";
  EXPECT_EQ(mapped_name(kRules, "CN=Ann,OU=Apps,OU=Apps"), "ann");
  EXPECT_EQ(mapped_name(kRules, "CN=\u00c4B,OU=Apps"), "\u00e4b");
  EXPECT_EQ(mapped_name(kRules, "CN=bob,O=shop"), "BOB@SHOP");
  EXPECT_EQ(mapped_name(kRules, "CN=bob,O=shop,C=DE"), "denied");
  EXPECT_EQ(mapped_name(kRules, "OU=x,CN=bob,O=shop"), "denied");
  EXPECT_EQ(mapped_name("RULE:^CN=(a)$/$1/", "CN=a\n"), "denied");
  EXPECT_EQ(mapped_name("RULE:a/b/,DEFAULT,RULE:c/d/", "c"), "c");
}

TEST(PrincipalRules, ReplacesAsJavaDoes) {
  EXPECT_EQ(mapped_name("RULE:(?i)cn=(?<id>.+)/${id}/", "CN=$1\\,"), "$1\\,");
  EXPECT_EQ(mapped_name(R"(RULE:(a)\/(x)?/$12$2$3\/\$\\\n$0/)", "a/"), R"(a2$3/$\na/)");
  EXPECT_EQ(mapped_name("RULE:.*/x/", "CN=a"), "xx");
  EXPECT_EQ(mapped_name("RULE:CN=(.*?)/$1/", "CN=a"), "a");
}

TEST(PrincipalRules, RejectsInvalidRules) {
  for (const char* rules :
       {"", "default", "DEFAULTS", "RULE:a", "RULE:a/b", "RULE:a/b\\", "RULE:a/b/LU", "RULE:(/b/",
        "RULE:a/$/", "RULE:a/${b}/", "RULE:[a-z&&[^b]]/c/"})
    EXPECT_EQ(mapped_name(rules, "a"), "invalid") << rules;
}

TEST(PrincipalRules, CostlyMatchesDoNotFallThrough) {
  EXPECT_EQ(mapped_name("RULE:^(a|b)*$/$1/", std::string(10000, 'a')), "a");
  EXPECT_EQ(mapped_name("RULE:^(a|b)*$/$1/,DEFAULT", std::string(1000000, 'a')), "denied");
  EXPECT_EQ(mapped_name("RULE:^(a+)+$/$1/,DEFAULT", std::string(100, 'a') + "b"), "denied");
}

}  // namespace
}  // namespace spool::security
