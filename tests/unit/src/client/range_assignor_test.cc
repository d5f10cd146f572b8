#include "client/range_assignor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "support/log_fixture.h"

namespace spool::client {
namespace {

using test::must;

std::string text(const std::map<std::string, Share>& shares) {
  std::string out;
  for (const auto& [id, share] : shares) {
    out += id + "=";
    for (const auto& [topic, partitions] : share) {
      out += topic;
      for (const std::int32_t p : partitions)
        out += std::to_string(p);
    }
    out += ' ';
  }
  return out;
}

Subscriber reads(const std::string& id, std::vector<std::string> topics) {
  return {id, std::nullopt, std::move(topics)};
}

TEST(RangeAssignor, EachTopicIsCutByItselfInTheOrderOfIds) {
  const std::vector<Subscriber> two{reads("b", {"t", "u"}), reads("a", {"u", "t"})};
  EXPECT_EQ(text(assign_ranges(two, {{"t", 3}, {"u", 3}})), "a=t01u01 b=t2u2 ");
  const std::vector<Subscriber> three{reads("c", {"t"}), reads("a", {"t"}), reads("b", {"t"})};
  EXPECT_EQ(text(assign_ranges(three, {{"t", 7}})), "a=t012 b=t34 c=t56 ");
  EXPECT_EQ(text(assign_ranges(three, {{"t", 2}})), "a=t0 b=t1 c= ");
  EXPECT_EQ(text(assign_ranges(three, {{"t", 0}})), "a= b= c= ");
}

TEST(RangeAssignor, OnlyWhoReadsATopicHasAPartOfIt) {
  const std::vector<Subscriber> some{reads("a", {"t"}), reads("b", {"t", "u"}), reads("c", {"v"})};
  EXPECT_EQ(text(assign_ranges(some, {{"t", 2}, {"u", 2}})), "a=t0 b=t1u01 c= ");
  EXPECT_EQ(text(assign_ranges({reads("a", {"t", "t"})}, {{"t", 2}})), "a=t01 ");
  EXPECT_EQ(text(assign_ranges({}, {{"t", 2}})), "");
}

TEST(RangeAssignor, StaticMembersComeFirst) {
  std::vector<Subscriber> members{reads("a", {"t"}), reads("z", {"t"}), reads("y", {"t"})};
  members[1].instance_id = "1";
  members[2].instance_id = "2";
  EXPECT_EQ(text(assign_ranges(members, {{"t", 4}})), "a=t3 y=t2 z=t01 ");
}

TEST(RangeAssignor, WhatMembersTellEachOtherIsTheProtocolsBytes) {
  const std::string subscription = must(encode_subscription({"t"}));
  EXPECT_EQ(subscription, std::string("\0\0\0\0\0\1\0\1t\xff\xff\xff\xff", 13));
  EXPECT_EQ(must(decode_subscription(subscription)), std::vector<std::string>{"t"});
  const Share share{{"t", {0, 2}}, {"u", {1}}};
  const std::string bytes = must(encode_share(share));
  EXPECT_EQ(bytes.substr(0, 21), std::string("\0\0\0\0\0\2\0\1t\0\0\0\2\0\0\0\0\0\0\0\2", 21));
  EXPECT_EQ(must(decode_share(bytes)), share);
  EXPECT_EQ(must(decode_share("")), Share());
  EXPECT_FALSE(decode_share(bytes.substr(0, bytes.size() - 6)));
  EXPECT_FALSE(decode_subscription("\0"));
}

TEST(RoundRobinAssignor, ContinuesAcrossTopicsAndSkipsOtherSubscriptions) {
  EXPECT_EQ(text(assign_round_robin({reads("b", {"t", "u"}), reads("a", {"u", "t", "t"})},
                                    {{"t", 3}, {"u", 3}})),
            "a=t02u1 b=t1u02 ");
  EXPECT_EQ(
      text(assign_round_robin({reads("a", {"t"}), reads("b", {"t", "u"}), reads("c", {"gone"})},
                              {{"t", 3}, {"u", 2}})),
      "a=t02 b=t1u01 c= ");
}

}  // namespace
}  // namespace spool::client
