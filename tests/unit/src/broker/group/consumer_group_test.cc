// The KIP-848 coordinator and its assignors, one rule at a time.

#include "broker/group/consumer_group.h"

#include <algorithm>
#include <numeric>
#include <random>
#include <vector>

#include <gtest/gtest.h>

#include "broker/group/assignors.h"
#include "support/consumer_groups.h"

namespace spool::broker {
namespace {

using kafka::ErrorCode;

class ConsumerGroupTest : public ::testing::Test, public MemoryCoordinator {
 public:
  PartitionsById of(std::set<std::int32_t> partitions) {
    return {{topics.at("t").id, std::move(partitions)}};
  }
  template <typename Reply = ConsumerHeartbeatReply>
  Reply await(GroupToken token) {
    collect();
    while (!writes.empty())
      finish_write(true, true);
    groups.check();
    return std::get<Reply>(replies.at(token));
  }
  ConsumerHeartbeatReply send(const ConsumerHeartbeatEvent& event) {
    groups.consumer_heartbeat(event, now, out);
    return await(event.token);
  }
  JoinReply send(const JoinEvent& event) {
    groups.join(event, now, out);
    return await<JoinReply>(event.token);
  }
  ConsumerHeartbeatEvent joining(const std::string& id, std::optional<std::string> instance = {}) {
    auto event = heartbeat_event(id, 0);
    event.instance_id = std::move(instance);
    event.rebalance_timeout_ms = 10000;
    event.topics = TopicNameSet{"t"};
    event.owned = PartitionsById();
    return event;
  }
  ConsumerHeartbeatReply beat(const std::string& id, std::int32_t epoch,
                              std::optional<PartitionsById> owned = {},
                              std::optional<std::string> instance = {}) {
    auto event = heartbeat_event(id, epoch);
    event.owned = std::move(owned);
    event.instance_id = std::move(instance);
    return send(event);
  }
  /// Joins and syncs the one classic member, which as a leader assigns everything to itself.
  PartitionsById rejoin(const PartitionsById& owned = {}, std::string_view user_data = "") {
    const JoinReply joined = send(join_event(old.member_id, {"t"}, owned));
    old = {"g", joined.member_id, {}, joined.generation};
    SyncEvent event = sync_event(joined);
    event.assignments = {{joined.member_id, pack(of({0, 1}), user_data)}};
    groups.sync(event, now, out);
    return unpack(await<SyncReply>(event.token).assignment);
  }
  ErrorCode commit(const std::string& id, std::int32_t epoch, std::int16_t version = 9) {
    return groups.admit_commit({"g", id, {}, epoch}, version, now);
  }
  GroupListing listed() { return groups.list({}, {}).at(0); }
  void SetUp() override { create("t", 2); }

  GroupCaller old;
};

TEST_F(ConsumerGroupTest, RevokesBeforeItAssigns) {
  EXPECT_EQ(send(joining("a")).assignment, of({0, 1}));
  EXPECT_EQ(send(joining("b")).assignment, PartitionsById());
  EXPECT_EQ(beat("a", 1).assignment, of({0}));
  EXPECT_EQ(beat("a", 1, of({0, 1})).member_epoch, 1);
  EXPECT_FALSE(beat("b", 2).assignment);
  EXPECT_EQ(listed().state, GroupState::kReconciling);
  EXPECT_EQ(commit("a", 1), ErrorCode::kNone);
  EXPECT_EQ(beat("a", 1, of({0})).member_epoch, 2);
  EXPECT_EQ(commit("a", 1), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(beat("b", 2).assignment, of({1}));
  EXPECT_EQ(listed().state, GroupState::kStable);
  // The previous epoch is accepted only without the revoked partition.
  EXPECT_EQ(beat("a", 1, of({0})).assignment, of({0}));
  EXPECT_EQ(beat("a", 1, of({0, 1})).error, ErrorCode::kFencedMemberEpoch);
  EXPECT_EQ(beat("a", 1).error, ErrorCode::kFencedMemberEpoch);
  EXPECT_EQ(beat("a", 3).error, ErrorCode::kFencedMemberEpoch);
}

TEST_F(ConsumerGroupTest, AReportFromBeforeTheAssignmentIsNoRelease) {
  send(joining("a"));
  send(joining("b"));
  EXPECT_EQ(beat("a", 1, PartitionsById()).member_epoch, 1);
  EXPECT_EQ(beat("a", 1, PartitionsById()).member_epoch, 1);
  EXPECT_EQ(beat("a", 1, of({0, 1})).member_epoch, 1);
  advance(5000);
  EXPECT_EQ(beat("a", 1).member_epoch, 1);
  EXPECT_FALSE(beat("b", 2).assignment);
  EXPECT_EQ(beat("a", 1, of({0})).member_epoch, 2);
}

TEST_F(ConsumerGroupTest, AMemberThatSkipsAnAssignmentNeedNotReportAgain) {
  send(joining("a"));
  send(joining("b"));
  EXPECT_EQ(beat("a", 1, of({0})).member_epoch, 1);
  advance(5000);
  EXPECT_EQ(beat("a", 1).member_epoch, 2);
  EXPECT_EQ(beat("b", 2).assignment, of({1}));
}

TEST_F(ConsumerGroupTest, AnOldReportDoesNotReleaseTheCurrentAssignment) {
  topics["t"].partitions = 6;
  send(joining("a"));
  send(joining("b"));
  EXPECT_EQ(beat("a", 1, PartitionsById()).assignment, of({0, 1, 2}));
  send(joining("c"));
  advance(5000);
  EXPECT_EQ(beat("a", 1).member_epoch, 1);
  EXPECT_EQ(beat("c", 3).assignment, of({5}));
  EXPECT_EQ(beat("a", 1, of({0, 1})).member_epoch, 3);
  EXPECT_EQ(beat("c", 3).assignment, of({2, 5}));
}

TEST_F(ConsumerGroupTest, RepeatsAnAssignmentUntilItIsAcknowledged) {
  send(joining("a"));
  EXPECT_EQ(beat("a", 1).assignment, of({0, 1}));
  EXPECT_FALSE(beat("a", 1, of({0, 1})).assignment);
  send(joining("b"));
  EXPECT_EQ(beat("a", 1).assignment, of({0}));
  EXPECT_EQ(beat("a", 1).assignment, of({0}));
  EXPECT_FALSE(beat("a", 1, of({0})).assignment);
}

TEST_F(ConsumerGroupTest, DoesNotUndoAnAssignmentThatTheMemberMayHaveMissed) {
  topics["t"].partitions = 1;
  send(joining("a"));
  beat("a", 1, of({0}));
  topics["t"].partitions = 2;
  advance(1000);
  EXPECT_EQ(beat("a", 1).assignment, of({0, 1}));
  send(joining("b"));
  EXPECT_EQ(beat("a", 2).assignment, of({0, 1}));
  EXPECT_EQ(beat("a", 2, of({0, 1})).assignment, of({0}));
  EXPECT_EQ(beat("a", 2, of({0})).member_epoch, 3);
  EXPECT_EQ(beat("b", 3).assignment, of({1}));
}

TEST_F(ConsumerGroupTest, AwaitsNoAcknowledgementThatAnotherCoordinatorHad) {
  send(joining("a"));
  beat("a", 1, of({0, 1}));
  topics.erase("t");
  fail_over();
  EXPECT_EQ(beat("a", 1).assignment, PartitionsById());
}

TEST_F(ConsumerGroupTest, ExpiresAMemberThatNeverAcknowledges) {
  send(joining("a"));
  topics.erase("t");
  for (int i = 0; i < 2; ++i) {
    advance(5000);
    EXPECT_EQ(beat("a", 1).error, ErrorCode::kNone);
  }
  advance(5000);
  EXPECT_EQ(beat("a", 1).error, ErrorCode::kUnknownMemberId);
}

TEST_F(ConsumerGroupTest, ValidatesRequests) {
  std::vector<ConsumerHeartbeatEvent> bad(9, joining("a"));
  bad[0].member_id.clear();
  bad[1].group_id = " ";
  bad[2].instance_id = "";
  bad[3].rebalance_timeout_ms = -1;
  bad[4].owned = of({0});
  bad[5].topics.reset();
  bad[6].member_epoch = -2;
  bad[7].member_epoch = -3;
  bad[8].member_id.assign(40000, 'x');
  for (auto& event : bad) {
    event.token = ++last_token;
    EXPECT_EQ(send(event).error, ErrorCode::kInvalidRequest);
  }
  auto event = joining("a");
  event.assignor = "other";
  EXPECT_EQ(send(event).error, ErrorCode::kUnsupportedAssignor);
  EXPECT_EQ(beat("a", 1).error, ErrorCode::kGroupIdNotFound);
  EXPECT_EQ(groups.size(), 0U);
  event = joining("");
  event.version = 0;
  EXPECT_EQ(send(event).member_id, "1");
  config.max_size = 1;
  EXPECT_EQ(send(joining("b")).error, ErrorCode::kGroupMaxSizeReached);
  EXPECT_EQ(send(join_event("", {"t"}, {})).error, ErrorCode::kGroupMaxSizeReached);
}

TEST_F(ConsumerGroupTest, ExpiresMembers) {
  send(joining("a"));
  send(joining("b"));
  beat("a", 1);
  advance(9999);
  EXPECT_EQ(beat("a", 1).error, ErrorCode::kNone);
  advance(1);
  EXPECT_EQ(beat("a", 1).error, ErrorCode::kUnknownMemberId);
  EXPECT_EQ(beat("b", 2).assignment, of({0, 1}));
  advance(44999);
  EXPECT_EQ(groups.remove("g"), ErrorCode::kNonEmptyGroup);
  advance(1);
  EXPECT_EQ(groups.remove("g"), ErrorCode::kNone);
}

TEST_F(ConsumerGroupTest, StaticMemberReturnsWithoutARebalance) {
  send(joining("a", "i"));
  EXPECT_EQ(send(joining("b", "i")).error, ErrorCode::kUnreleasedInstanceId);
  EXPECT_EQ(beat("a", -2, {}, "i").member_epoch, -2);
  fail_over();
  const auto back = send(joining("b", "i"));
  EXPECT_EQ(back.member_epoch, 1);
  EXPECT_EQ(back.assignment, of({0, 1}));
  EXPECT_EQ(beat("a", 1, {}, "i").error, ErrorCode::kFencedInstanceId);
  EXPECT_EQ(groups.leave({"g", {{"", "i"}}}, now, out).members.at(0).error, ErrorCode::kNone);
  EXPECT_EQ(listed().state, GroupState::kEmpty);
}

TEST_F(ConsumerGroupTest, FollowsTopics) {
  auto event = joining("a");
  event.regex = "x";
  send(event);
  topics["t"].partitions = 3;
  fail_over();
  EXPECT_EQ(beat("a", 1).assignment, of({0, 1, 2}));
  beat("a", 2, of({0, 1, 2}));
  create("t", 1);
  advance(1000);
  EXPECT_EQ(beat("a", 2).assignment, PartitionsById());
  EXPECT_EQ(beat("a", 2, PartitionsById()).assignment, of({0}));
  beat("a", 3, of({0}));
  topics.erase("t");
  const Uuid x = create("x1", 1);
  advance(1000);
  EXPECT_EQ(beat("a", 3, PartitionsById()).assignment, (PartitionsById{{x, {0}}}));
  EXPECT_EQ(groups.describe("g").value().consumer_topics, (TopicNameSet{"t", "x1"}));
  beat("a", -1);
  EXPECT_EQ(groups.describe("g").value().consumer_topics, TopicNameSet());
}

TEST_F(ConsumerGroupTest, RepliesWaitForTheirWrite) {
  for (const char* id : {"a", "b", "c"})
    groups.consumer_heartbeat(joining(id), now, out);
  collect();
  EXPECT_TRUE(replies.empty());
  finish_write(true, true);
  EXPECT_EQ(replies.size(), 1U);
  ASSERT_EQ(writes.size(), 1U);
  finish_write(false, false);
  EXPECT_EQ(await(3).error, ErrorCode::kCoordinatorNotAvailable);
  advance(1000);
  EXPECT_EQ(writes.size(), 1U);
}

TEST_F(ConsumerGroupTest, ValidatesOffsetRequests) {
  send(joining("a"));
  EXPECT_EQ(commit("", -1), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(commit("a", 1, 8), ErrorCode::kUnsupportedVersion);
  EXPECT_EQ(commit("a", 0), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(commit("a", 2), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(groups.admit_txn_commit({"g", "", {}, -1}, now), ErrorCode::kNone);
  EXPECT_EQ(groups.admit_txn_commit({"g", "a", {}, 2}, now), ErrorCode::kIllegalGeneration);
  topics["t"].partitions = 3;
  advance(1000);
  EXPECT_EQ(beat("a", 1).member_epoch, 2);
  EXPECT_EQ(groups.admit_txn_commit({"g", "a", {}, 1}, now), ErrorCode::kNone);
  EXPECT_EQ(groups.admit_fetch({"g", "a", {}, 1}), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(groups.admit_fetch({"g", "", {}, -1}), ErrorCode::kNone);
  beat("a", -1);
  EXPECT_EQ(commit("", -1), ErrorCode::kNone);
}

TEST_F(ConsumerGroupTest, UpgradesAndDowngrades) {
  EXPECT_EQ(rejoin(), of({0, 1}));
  EXPECT_EQ(send(joining("a")).assignment, PartitionsById());
  EXPECT_EQ(groups.heartbeat(old, now), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(rejoin(of({0, 1})), of({0}));
  EXPECT_FALSE(beat("a", 2).assignment);
  EXPECT_EQ(rejoin(of({0})), of({0}));
  EXPECT_EQ(beat("a", 2).assignment, of({1}));
  EXPECT_EQ(groups.heartbeat(old, now), ErrorCode::kNone);
  beat("a", -1);
  EXPECT_EQ(listed().type, "classic");
  fail_over();
  EXPECT_EQ(groups.heartbeat(old, now), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(groups.admit_commit(old, 8, now), ErrorCode::kNone);
  EXPECT_EQ(rejoin(), of({0, 1}));
  EXPECT_EQ(std::get<StoreGroup>(log).value.generation, 3);
}

TEST_F(ConsumerGroupTest, FollowsTheMigrationPolicy) {
  config.upgrade = config.downgrade = false;
  send(joining("a"));
  beat("a", -1);
  rejoin();  // an empty group converts under any policy
  EXPECT_EQ(old.generation, 3);
  EXPECT_EQ(send(joining("a")).error, ErrorCode::kGroupIdNotFound);
  config.upgrade = true;
  rejoin({}, "state of a custom assignor");
  EXPECT_EQ(send(joining("a")).error, ErrorCode::kGroupIdNotFound);
  rejoin();
  EXPECT_EQ(send(joining("a")).error, ErrorCode::kNone);
  beat("a", -1);
  EXPECT_EQ(rejoin(), of({0, 1}));
  EXPECT_EQ(listed().type, "consumer");
}

TEST_F(ConsumerGroupTest, RangeCoPartitions) {
  const Uuid x = create("x", 3);
  const Uuid y = create("y", 3);
  for (const char* id : {"a", "b"}) {
    auto event = joining(id);
    event.topics = TopicNameSet{"x", "y"};
    event.assignor = "range";
    send(event);
  }
  const auto group = groups.describe_consumer("g").value();
  EXPECT_EQ(group.assignor, "range");
  EXPECT_EQ(group.value.members.at("a").target, (PartitionsById{{x, {0, 1}}, {y, {0, 1}}}));
  EXPECT_EQ(group.value.members.at("b").target, (PartitionsById{{x, {2}}, {y, {2}}}));
}

TEST(UniformAssignor, MovesOnlyWhatANewMemberNeeds) {
  std::vector<AssignorTopic> topics{{{Uuid(), 10000}, std::vector<std::size_t>(300)}};
  std::iota(topics[0].subscribers.begin(), topics[0].subscribers.end(), std::size_t{0});
  auto before = assign_uniform(topics, std::vector<PartitionsById>(300));
  before.emplace_back();
  topics[0].subscribers.push_back(300);
  const auto after = assign_uniform(topics, before);
  EXPECT_EQ(count_partitions(after[300]), 33U);
  for (std::size_t i = 0; i < 300; ++i)
    EXPECT_TRUE(std::ranges::includes(before[i].at(Uuid()), after[i].at(Uuid())));
}

void expect_uniform_topic(const AssignorTopic& t, const std::vector<PartitionsById>& result) {
  for (std::int32_t p = 0; p < t.topic.partitions; ++p) {
    const auto owns = [&](const auto& set) { return includes_partition(set, t.topic.id, p); };
    ASSERT_EQ(std::ranges::count_if(result, owns), 1);
    const auto owner = std::ranges::find_if(t.subscribers, [&](auto i) { return owns(result[i]); });
    ASSERT_NE(owner, t.subscribers.end());
    for (const std::size_t other : t.subscribers)
      EXPECT_LE(count_partitions(result[*owner]), count_partitions(result[other]) + 1);
  }
}

TEST(UniformAssignor, BalancesDifferentSubscriptions) {
  std::vector<PartitionsById> result(8);
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    std::vector<AssignorTopic> topics;
    for (unsigned char id = 0; id < 6; ++id) {
      AssignorTopic topic{{Uuid::from({id}), static_cast<std::int32_t>(random() % 20)}, {}};
      for (std::size_t member = 0; member < result.size(); ++member)
        if (random() % 2 == 0) topic.subscribers.push_back(member);
      if (!topic.subscribers.empty()) topics.push_back(topic);
    }
    result = assign_uniform(topics, result);
    EXPECT_EQ(assign_uniform(topics, result), result);
    for (const AssignorTopic& topic : topics)
      expect_uniform_topic(topic, result);
  }
}

}  // namespace
}  // namespace spool::broker
