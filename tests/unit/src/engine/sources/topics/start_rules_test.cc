/// Where -o and --from apply to a consumer whose offsets outlast the run.

#include "engine/sources/topics/start_rules.h"

#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace spool {
namespace {

class StartRuleTest : public testing::Test {
 protected:
  static Bound offset(std::int64_t value) { return {Bound::Kind::kOffset, value}; }
  static Bound time(std::int64_t ms) { return {Bound::Kind::kTime, ms}; }

  void commit(const std::string& topic, std::int32_t partition) {
    saved_[{topic, PartitionId(partition)}] = Offset(7);
  }
  /// Lists the partitions to which the start applies. The topics a, a2 and b have two each.
  [[nodiscard]] std::string started() const {
    const StartRule rule(options_, saved_);
    std::string out;
    for (const char* topic : {"a", "a2", "b"})
      for (const std::int32_t partition : {0, 1})
        if (rule.applies_to({topic, PartitionId(partition)}))
          out += fmt::format("{}{}-{}", out.empty() ? "" : " ", topic, partition);
    return out;
  }

  ConsumeOptions options_;
  PartitionOffsets saved_;
};

TEST_F(StartRuleTest, AnEndAloneIsNoStart) {
  EXPECT_EQ(started(), "");
  options_.until = offset(200);
  EXPECT_EQ(started(), "");
}

TEST_F(StartRuleTest, AppliesToTopicsWithoutAnyOffset) {
  options_.from = offset(100);
  EXPECT_EQ(started(), "a-0 a-1 a2-0 a2-1 b-0 b-1");
  commit("a2", 1);
  EXPECT_EQ(started(), "a-0 a-1 b-0 b-1");
  commit("b", 0);
  EXPECT_EQ(started(), "a-0 a-1");
}

TEST_F(StartRuleTest, TheTopicsOfIncludeCountAsOne) {
  options_.from = offset(100);
  options_.include = "a.*";
  commit("b", 0);
  EXPECT_EQ(started(), "a-0 a-1 a2-0 a2-1");
  saved_.clear();
  commit("a", 0);
  EXPECT_EQ(started(), "b-0 b-1");
}

TEST_F(StartRuleTest, AppliesToSelectedPartitionsWithoutAnOffset) {
  options_.from = offset(100);
  options_.partitions = {PartitionId(0), PartitionId(1)};
  commit("a", 0);
  commit("b", 1);
  EXPECT_EQ(started(), "a-1 a2-0 a2-1 b-0");
}

TEST_F(StartRuleTest, TheStartOfOnePartitionYieldsOnlyToItsOwnOffset) {
  options_.for_partition.push_back({PartitionId(1), offset(100), std::nullopt});
  commit("a", 0);
  commit("b", 1);
  EXPECT_EQ(started(), "a-1 a2-1");
}

TEST_F(StartRuleTest, APeriodAppliesToEachPartitionWithoutAnOffset) {
  options_.from = time(1000);
  options_.until = time(2000);
  options_.has_time_option = true;
  options_.period = TimeRange{TimestampMs(1000), TimestampMs(2000)};
  commit("a", 0);
  commit("b", 1);
  EXPECT_EQ(started(), "a-1 a2-0 a2-1 b-0");
}

TEST_F(StartRuleTest, AClosedRangeAlwaysApplies) {
  commit("a", 0);
  options_.from = offset(100);
  options_.until = time(2000);
  EXPECT_EQ(started(), "a-0 a-1 a2-0 a2-1 b-0 b-1");
  options_.until->moves = true;  // An end such as 1h leaves the range open.
  EXPECT_EQ(started(), "a2-0 a2-1 b-0 b-1");
}

TEST_F(StartRuleTest, AReplayHasBegunEveryTopicThatItDoesNotName) {
  const auto is_added = [&](const std::string& topic) {
    return StartRule(options_, saved_, StartRule::Command::kReplay)
        .is_added({topic, PartitionId(1)});
  };
  options_.topics = {"a", "b"};
  options_.include = "a.*";
  EXPECT_FALSE(is_added("a2"));
  commit("b", 0);
  EXPECT_FALSE(is_added("a"));
  EXPECT_TRUE(is_added("a2"));
  EXPECT_TRUE(is_added("b"));
  options_.partitions = {PartitionId(0), PartitionId(1)};
  EXPECT_FALSE(is_added("b"));
  options_.follow = true;
  EXPECT_TRUE(is_added("b"));
}

TEST_F(StartRuleTest, OffsetsBelongToTheirPeriod) {
  const TimeRange first{TimestampMs(1000), TimestampMs(2000)};
  const TimeRange second{TimestampMs(2000), TimestampMs(3000)};
  const auto conflicts = [&](std::optional<TimeRange> saved, std::optional<TimeRange> given) {
    options_.period = given;
    const auto checked = check_period(options_, "a", {.period = saved});
    return !checked && checked.error().code == Errc::kConflict;
  };
  options_.group.name = "g";
  options_.keeps_position = true;
  EXPECT_FALSE(conflicts(std::nullopt, std::nullopt));
  EXPECT_FALSE(conflicts(first, first));
  EXPECT_TRUE(conflicts(first, second));
  EXPECT_TRUE(conflicts(first, std::nullopt));
  EXPECT_TRUE(conflicts(std::nullopt, first));
  options_.group.commit = CommitRule::kNever;
  EXPECT_FALSE(conflicts(first, second));
}

}  // namespace
}  // namespace spool
