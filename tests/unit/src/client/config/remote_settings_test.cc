#include <gtest/gtest.h>

#include "client/config/settings.h"

namespace spool::remote {
namespace {

constexpr std::string_view kFile =
    "# all\nclient.id = me\n\n[a]\nbootstrap.servers=a:1,b:2\n; note\nssl.ca.location = /x y/z \r\n"
    "[b]\nbootstrap.servers = c:3\nclient.id=other\n"
    "sasl.jaas.config=org.x.ScramLoginModule required username=\"u\" password=\"p\\\"q\";\n";

Settings read(const std::optional<std::string>& profile) {
  Settings out;
  const auto done = read_settings(kFile, "f", profile, out);
  EXPECT_TRUE(done) << done.error().message();
  return out;
}

TEST(RemoteSettings, WhatStandsBeforeTheFirstProfileCountsForAll) {
  const Settings none = read(std::nullopt);
  EXPECT_EQ(none.servers, "");
  ASSERT_EQ(none.properties.size(), 1U);
  EXPECT_EQ(*none.find("client.id"), "me");
  const Settings a = read("a");
  EXPECT_EQ(a.servers, "a:1,b:2");
  EXPECT_EQ(*a.find("client.id"), "me");
  EXPECT_EQ(*a.find("ssl.ca.location"), "/x y/z");
}

TEST(RemoteSettings, TheLastValueCounts) {
  const Settings b = read("b");
  EXPECT_EQ(b.servers, "c:3");
  EXPECT_EQ(*b.find("client.id"), "other");
}

TEST(RemoteSettings, JavasLoginBecomesUserAndPassword) {
  const Settings b = read("b");
  EXPECT_EQ(b.find("sasl.jaas.config"), nullptr);
  EXPECT_EQ(*b.find("sasl.username"), "u");
  EXPECT_EQ(*b.find("sasl.password"), "p\"q");
}

TEST(RemoteSettings, ALineGoesOnBehindABackslash) {
  Settings out;
  const auto done = read_settings(
      "# no\\\n[a]\nsasl.jaas.config=org.x.PlainLoginModule required \\\r\n"
      "  username=\"u\" \\\n  password=\"p\";\nclient.id=me\nsecret\n",
      "f", "a", out);
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().message(), "'f', line 7: neither NAME=VALUE nor [PROFILE]");
  ASSERT_EQ(out.properties.size(), 3U);
  EXPECT_EQ(*out.find("sasl.username"), "u");
  EXPECT_EQ(*out.find("sasl.password"), "p");
  EXPECT_EQ(*out.find("client.id"), "me");
}

TEST(RemoteSettings, AMissingProfileNamesThoseThatAreThere) {
  Settings out;
  const auto done = read_settings(kFile, "f", "c", out);
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().code, Errc::kUsage);
  EXPECT_EQ(done.error().message(), "'f' has no profile 'c'; it has a, b");
}

TEST(RemoteSettings, ABadLineIsNamedAndNotRepeated) {
  Settings out;
  const auto done = read_settings("a.b=c\nsecret\n", "f", std::nullopt, out);
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().message(), "'f', line 2: neither NAME=VALUE nor [PROFILE]");
}

}  // namespace
}  // namespace spool::remote
