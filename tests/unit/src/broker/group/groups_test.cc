#include "broker/group/groups.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "support/group_client.h"

namespace spool::broker {
namespace {

using kafka::ErrorCode;
using namespace std::chrono_literals;

TEST(Groups, FirstMemberMustJoinWithTheIdThatItIsGiven) {
  GroupClient c;
  JoinReply first = c.join("a", "");
  EXPECT_EQ(first.error, ErrorCode::kMemberIdRequired);
  EXPECT_EQ(first.member_id, "a-1");
  JoinReply second = c.join("a", first.member_id);
  EXPECT_EQ(second.error, ErrorCode::kNone);
  EXPECT_EQ(second.generation, 1);
  EXPECT_EQ(second.leader, "a-1");
  EXPECT_EQ(second.protocol, "range");
  EXPECT_EQ(second.protocol_type, "consumer");
  ASSERT_EQ(second.members.size(), 1U);
  EXPECT_EQ(second.members[0].metadata, "a");
}

TEST(Groups, OldClientJoinsWithoutAnId) {
  GroupClient c;
  JoinEvent event = c.join_event("old", "");
  event.takes_member_id = false;
  const JoinReply reply = c.join(event);
  EXPECT_EQ(reply.error, ErrorCode::kNone);
  EXPECT_EQ(reply.member_id, "old-1");
}

TEST(Groups, IdThatIsNotUsedLapsesAndLeavesNoGroup) {
  GroupClient c;
  const std::string id = c.join("a", "").member_id;
  EXPECT_EQ(c.groups.size(), 1U);
  c.pass(10s - 1ms);
  EXPECT_EQ(c.groups.size(), 1U);
  c.pass(1ms);
  EXPECT_EQ(c.groups.size(), 0U);
  EXPECT_EQ(c.join("a", id).error, ErrorCode::kUnknownMemberId);
}

TEST(Groups, JoinIsRefusedForWhatItAsks) {
  GroupClient c;
  JoinEvent event = c.join_event("a", "");
  event.group_id.clear();
  EXPECT_EQ(c.join(event).error, ErrorCode::kInvalidGroupId);
  for (const int timeout : {-1, 5999, 1800001}) {
    event = c.join_event("a", "");
    event.session_timeout_ms = timeout;
    EXPECT_EQ(c.join(event).error, ErrorCode::kInvalidSessionTimeout);
  }
  EXPECT_EQ(c.join("a", "nobody").error, ErrorCode::kUnknownMemberId);
  event = c.join_event("a", "");
  event.protocols.clear();
  EXPECT_EQ(c.join(event).error, ErrorCode::kInconsistentGroupProtocol);
  event = c.join_event("a", "");
  event.protocol_type.clear();
  EXPECT_EQ(c.join(event).error, ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(c.groups.size(), 0U);
  c.stable({"a"});
  event = c.join_event("b", "");
  event.protocol_type = "connect";
  EXPECT_EQ(c.join(event).error, ErrorCode::kInconsistentGroupProtocol);
  event = c.join_event("b", "");
  event.protocols = {{"sticky", ""}};
  EXPECT_EQ(c.join(event).error, ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(c.join("b", "nobody").error, ErrorCode::kUnknownMemberId);
}

TEST(Groups, ASecondMemberMakesTheFirstRejoin) {
  GroupClient c;
  const std::string a = c.stable({"a"})[0];
  const std::string b = c.join("b", "").member_id;
  const GroupToken b_waits = c.join_later("b", b);
  EXPECT_EQ(c.state(), GroupState::kPreparingRebalance);
  EXPECT_EQ(c.heartbeat(a, 1), ErrorCode::kRebalanceInProgress);
  EXPECT_FALSE(c.answered(b_waits));
  const JoinReply led = c.join("a", a);
  EXPECT_EQ(led.generation, 2);
  EXPECT_EQ(led.leader, a);
  EXPECT_EQ(led.members.size(), 2U);
  const JoinReply followed = c.take_join(b_waits);
  EXPECT_EQ(followed.generation, 2);
  EXPECT_EQ(followed.leader, a);
  EXPECT_TRUE(followed.members.empty());
  EXPECT_EQ(c.heartbeat(a, 1), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(c.heartbeat(a, 2), ErrorCode::kNone);
}

TEST(Groups, AssignmentIsToldWhenItIsStored) {
  GroupClient c;
  const std::string a = c.stable({"a"})[0];
  const std::string b = c.join("b", "").member_id;
  const GroupToken b_joins = c.join_later("b", b);
  c.join("a", a);
  c.take_join(b_joins);
  const GroupToken b_syncs = c.sync_later(b, 2);
  EXPECT_TRUE(c.stores.empty());
  const GroupToken a_syncs = c.sync_later(a, 2, {{a, "for a"}, {b, "for b"}, {"other", "x"}});
  ASSERT_EQ(c.stores.size(), 1U);
  const GroupValue value = c.stores[0].value;
  EXPECT_EQ(value.generation, 2);
  EXPECT_EQ(value.leader, a);
  EXPECT_EQ(value.protocol, "range");
  EXPECT_EQ(value.protocol_type, "consumer");
  ASSERT_EQ(value.members.size(), 2U);
  EXPECT_EQ(value.members[1].assignment, "for b");
  EXPECT_EQ(value.members[1].subscription, "b");
  EXPECT_EQ(value.members[1].session_timeout_ms, 10000);
  EXPECT_FALSE(c.answered(a_syncs));
  EXPECT_FALSE(c.answered(b_syncs));
  c.store_all(true);
  EXPECT_EQ(c.take_sync(a_syncs).assignment, "for a");
  const SyncReply told = c.take_sync(b_syncs);
  EXPECT_EQ(told.assignment, "for b");
  EXPECT_EQ(told.protocol, "range");
  EXPECT_EQ(told.protocol_type, "consumer");
  EXPECT_EQ(c.state(), GroupState::kStable);
  EXPECT_EQ(c.sync(b, 2).assignment, "for b");
}

TEST(Groups, AssignmentThatCannotBeStoredIsToldToNobody) {
  GroupClient c;
  const std::string id = c.join("a", "").member_id;
  c.join("a", id);
  const GroupToken syncs = c.sync_later(id, 1, {{id, "x"}});
  c.store_all(false);
  const SyncReply reply = c.take_sync(syncs);
  EXPECT_EQ(reply.error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(reply.assignment, "");
  EXPECT_EQ(c.state(), GroupState::kPreparingRebalance);
  EXPECT_EQ(c.join("a", id).generation, 2);
}

TEST(Groups, AnAssignmentOfAnEarlierGenerationIsForgotten) {
  GroupClient c;
  const std::string id = c.join("a", "").member_id;
  c.join("a", id);
  const GroupToken syncs = c.sync_later(id, 1, {{id, "early"}});
  const std::string b = c.join("b", "").member_id;
  c.join_later("b", b);
  EXPECT_EQ(c.take_sync(syncs).error, ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(c.join("a", id).generation, 2);
  c.store_all(true);
  EXPECT_EQ(c.state(), GroupState::kCompletingRebalance);
}

TEST(Groups, SyncIsCheckedAgainstTheGeneration) {
  GroupClient c;
  const std::string a = c.stable({"a"})[0];
  EXPECT_EQ(c.sync("nobody", 1).error, ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.sync(a, 2).error, ErrorCode::kIllegalGeneration);
  SyncEvent event = c.sync_event(a, 1);
  event.protocol = "sticky";
  EXPECT_EQ(c.sync(event).error, ErrorCode::kInconsistentGroupProtocol);
  event = c.sync_event(a, 1);
  event.protocol_type = "connect";
  EXPECT_EQ(c.sync(event).error, ErrorCode::kInconsistentGroupProtocol);
  event = c.sync_event(a, 1);
  event.group_id = "none";
  EXPECT_EQ(c.sync(event).error, ErrorCode::kUnknownMemberId);
  event.group_id.clear();
  EXPECT_EQ(c.sync(event).error, ErrorCode::kInvalidGroupId);
  c.join_later("b", c.join("b", "").member_id);
  EXPECT_EQ(c.sync(a, 1).error, ErrorCode::kRebalanceInProgress);
}

TEST(Groups, TheProtocolWithMostVotesThatAllSupportIsTaken) {
  GroupClient c;
  c.config.initial_rebalance_delay = 3s;
  c.restart();
  std::vector<GroupToken> waits;
  const std::vector<std::vector<GroupProtocol>> wanted = {
      {{"only", ""}, {"x", ""}, {"y", ""}}, {{"y", ""}, {"x", ""}}, {{"y", ""}, {"x", ""}}};
  for (const auto& protocols : wanted) {
    JoinEvent event = c.join_event("m", "");
    event.protocols = protocols;
    event.member_id = c.join(event).member_id;
    waits.push_back(c.join_later(event));
  }
  c.pass(10s);
  for (const GroupToken token : waits)
    EXPECT_EQ(c.take_join(token).protocol, "y");
}

TEST(Groups, TheFirstRebalanceWaitsForMoreMembers) {
  GroupClient c;
  c.config.initial_rebalance_delay = 3s;
  c.restart();
  const GroupToken a = c.join_later("a", c.join("a", "").member_id);
  c.pass(2s);
  const GroupToken b = c.join_later("b", c.join("b", "").member_id);
  c.pass(1s);
  EXPECT_FALSE(c.answered(a));
  c.pass(3s - 1ms);
  EXPECT_FALSE(c.answered(a));
  c.pass(1ms);
  EXPECT_EQ(c.take_join(a).generation, 1);
  EXPECT_EQ(c.take_join(b).generation, 1);
}

TEST(Groups, TheDelayOfTheFirstRebalanceHasAnEnd) {
  GroupClient c;
  c.config.initial_rebalance_delay = 3s;
  c.restart();
  const GroupToken first = c.join_later("a", c.join("a", "").member_id);
  for (int i = 0; i < 29; ++i) {
    c.pass(1s);
    if (c.answered(first)) FAIL() << "after " << i;
    c.join_later("m", c.join("m", "").member_id);
  }
  c.pass(3s);
  EXPECT_TRUE(c.answered(first));
}

TEST(Groups, AFollowerThatRejoinsUnchangedIsToldTheGeneration) {
  GroupClient c;
  const std::vector<std::string> ids = c.stable({"a", "b"});
  const JoinReply again = c.join("b", ids[1]);
  EXPECT_EQ(again.generation, c.generation);
  EXPECT_TRUE(again.members.empty());
  EXPECT_EQ(c.state(), GroupState::kStable);
  JoinEvent changed = c.join_event("b", ids[1]);
  changed.protocols[0].metadata = "other";
  c.join_later(changed);
  EXPECT_EQ(c.state(), GroupState::kPreparingRebalance);
}

TEST(Groups, ALeaderThatRejoinsStartsARebalance) {
  GroupClient c;
  const std::vector<std::string> ids = c.stable({"a", "b"});
  const GroupToken waits = c.join_later("a", ids[0]);
  EXPECT_FALSE(c.answered(waits));
  EXPECT_EQ(c.state(), GroupState::kPreparingRebalance);
  c.join("b", ids[1]);
  EXPECT_EQ(c.take_join(waits).generation, c.generation + 1);
}

TEST(Groups, WhoMissedTheReplyIsToldAgainBeforeTheSync) {
  GroupClient c;
  const std::string id = c.join("a", "").member_id;
  c.join("a", id);
  const JoinReply again = c.join("a", id);
  EXPECT_EQ(again.generation, 1);
  EXPECT_EQ(again.members.size(), 1U);
}

TEST(Groups, AJoinSentAnewTakesThePlaceOfTheFirst) {
  GroupClient c;
  const std::vector<std::string> ids = c.stable({"a", "b"});
  const GroupToken first = c.join_later("a", ids[0]);
  const GroupToken second = c.join_later("a", ids[0]);
  EXPECT_EQ(c.take_join(first).error, ErrorCode::kRebalanceInProgress);
  c.join("b", ids[1]);
  EXPECT_EQ(c.take_join(second).error, ErrorCode::kNone);
}

TEST(Groups, MembersThatDoNotRejoinInTimeAreOut) {
  GroupClient c;
  const std::vector<std::string> ids = c.stable({"a", "b"});
  const GroupToken waits = c.join_later([&] {
    JoinEvent e = c.join_event("b", ids[1]);
    e.protocols[0].metadata = "new";
    return e;
  }());
  for (int i = 0; i < 29; ++i) {
    c.pass(1s);
    EXPECT_EQ(c.heartbeat(ids[0], c.generation), ErrorCode::kRebalanceInProgress);
  }
  EXPECT_FALSE(c.answered(waits));
  c.pass(1s);
  const JoinReply reply = c.take_join(waits);
  EXPECT_EQ(reply.leader, ids[1]);
  EXPECT_EQ(reply.members.size(), 1U);
  EXPECT_EQ(c.heartbeat(ids[0], c.generation), ErrorCode::kUnknownMemberId);
}

TEST(Groups, MembersThatDoNotSyncInTimeAreOut) {
  GroupClient c;
  const std::string a = c.stable({"a"})[0];
  const std::string b = c.join("b", "").member_id;
  const GroupToken b_joins = c.join_later("b", b);
  c.join("a", a);
  c.take_join(b_joins);
  const GroupToken b_syncs = c.sync_later(b, 2);
  for (int i = 0; i < 30; ++i) {
    c.pass(1s);
    static_cast<void>(c.heartbeat(a, 2));
  }
  EXPECT_EQ(c.take_sync(b_syncs).error, ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(c.heartbeat(a, 2), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.join("b", b).leader, b);
}

TEST(Groups, ASessionLapsesUnlessItIsHeardOf) {
  GroupClient c;
  const std::string a = c.stable({"a"})[0];
  c.pass(9s);
  EXPECT_EQ(c.heartbeat(a, 1), ErrorCode::kNone);
  c.pass(10s - 1ms);
  EXPECT_EQ(c.state(), GroupState::kStable);
  c.pass(1ms);
  EXPECT_EQ(c.state(), GroupState::kEmpty);
  EXPECT_EQ(c.heartbeat(a, 1), ErrorCode::kUnknownMemberId);
  ASSERT_EQ(c.stores.size(), 1U);
  EXPECT_TRUE(c.stores[0].value.members.empty());
  EXPECT_EQ(c.stores[0].value.generation, 2);
  EXPECT_EQ(c.stores[0].value.leader, std::nullopt);
}

TEST(Groups, AConnectionThatEndsLeavesTheMemberUntilItsSessionLapses) {
  GroupClient c;
  const std::vector<std::string> ids = c.stable({"a", "b"});
  const GroupToken waits = c.join_later("a", ids[0]);
  c.groups.forget(waits);
  EXPECT_EQ(c.join("b", ids[1]).leader, ids[0]);
  EXPECT_FALSE(c.answered(waits));
  c.pass(10s);
  EXPECT_EQ(c.heartbeat(ids[0], c.generation + 1), ErrorCode::kUnknownMemberId);
}

TEST(Groups, AGroupTakesSoManyMembers) {
  GroupClient c;
  c.config.max_size = 2;
  c.restart();
  const std::vector<std::string> ids = c.stable({"a", "b"});
  EXPECT_EQ(c.join("c", "").error, ErrorCode::kGroupMaxSizeReached);
  EXPECT_EQ(c.join("b", ids[1]).error, ErrorCode::kNone);
}

TEST(Groups, LeavingStartsARebalanceAndTheLastLeavesItEmpty) {
  GroupClient c;
  const std::vector<std::string> ids = c.stable({"a", "b"});
  const LeaveReply reply = c.leave({{ids[0], {}}, {"nobody", {}}, {"", "none"}, {"", {}}});
  ASSERT_EQ(reply.members.size(), 4U);
  EXPECT_EQ(reply.members[0].error, ErrorCode::kNone);
  for (std::size_t i = 1; i < 4; ++i)
    EXPECT_EQ(reply.members[i].error, ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.state(), GroupState::kPreparingRebalance);
  EXPECT_EQ(c.join("b", ids[1]).leader, ids[1]);
  c.leave({{ids[1], {}}});
  EXPECT_EQ(c.state(), GroupState::kEmpty);
  EXPECT_EQ(c.groups.leave({"none", {{"x", {}}}}, c.now, c.out).members[0].error,
            ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.groups.leave({"", {{"x", {}}}}, c.now, c.out).error, ErrorCode::kInvalidGroupId);
}

TEST(Groups, AMemberThatHasNotJoinedYetMayLeave) {
  GroupClient c;
  const std::string a = c.stable({"a"})[0];
  const std::string id = c.join("b", "").member_id;
  EXPECT_EQ(c.leave({{id, {}}}).members[0].error, ErrorCode::kNone);
  EXPECT_EQ(c.state(), GroupState::kStable);
  EXPECT_EQ(c.join("b", id).error, ErrorCode::kUnknownMemberId);
}

TEST(Groups, AStaticMemberThatComesBackKeepsItsAssignment) {
  GroupClient c;
  const std::string old_id = c.stable_static("a", "inst");
  const GroupToken waits = c.join_later(c.static_event("a", "", "inst"));
  EXPECT_FALSE(c.answered(waits));
  ASSERT_EQ(c.stores.size(), 1U);
  EXPECT_EQ(c.stores[0].value.members[0].assignment, "mine");
  c.store_all(true);
  const JoinReply reply = c.take_join(waits);
  EXPECT_EQ(reply.error, ErrorCode::kNone);
  EXPECT_EQ(reply.generation, 1);
  EXPECT_NE(reply.member_id, old_id);
  EXPECT_EQ(reply.leader, reply.member_id);
  EXPECT_TRUE(reply.skip_assignment);
  EXPECT_EQ(reply.members.size(), 1U);
  EXPECT_EQ(c.heartbeat(old_id, 1, "inst"), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(c.heartbeat(old_id, 1), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.heartbeat(reply.member_id, 1, "other"), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.heartbeat(reply.member_id, 1, "inst"), ErrorCode::kNone);
  EXPECT_EQ(c.sync(reply.member_id, 1).assignment, "mine");
}

TEST(Groups, AStaticLeaderThatCannotSkipIsToldThatItDoesNotLead) {
  GroupClient c;
  const std::string old_id = c.stable_static("a", "inst");
  JoinEvent event = c.static_event("a", "", "inst");
  event.skips_assignment = false;
  const GroupToken waits = c.join_later(event);
  c.store_all(true);
  const JoinReply reply = c.take_join(waits);
  EXPECT_EQ(reply.leader, old_id);
  EXPECT_FALSE(reply.skip_assignment);
  EXPECT_TRUE(reply.members.empty());
}

TEST(Groups, AStaticMemberWhoseReturnCannotBeStoredIsWhoItWas) {
  GroupClient c;
  const std::string old_id = c.stable_static("a", "inst");
  const GroupToken waits = c.join_later(c.static_event("a", "", "inst"));
  c.store_all(false);
  EXPECT_EQ(c.take_join(waits).error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.heartbeat(old_id, 1, "inst"), ErrorCode::kNone);
}

TEST(Groups, AStaticMemberThatComesBackWithAnotherProtocolStartsARebalance) {
  GroupClient c;
  JoinEvent event = c.static_event("a", "", "inst");
  event.protocols = {{"x", ""}, {"y", ""}};
  const std::string id = c.join(event).member_id;
  const GroupToken syncs = c.sync_later(id, 1, {{id, "mine"}});
  c.store_all(true);
  EXPECT_EQ(c.take_sync(syncs).protocol, "x");
  event.protocols = {{"y", ""}};
  EXPECT_EQ(c.join(event).generation, 2);
}

TEST(Groups, AStaticMemberIsAwaitedUntilItsSessionLapsesAndAnotherLeads) {
  GroupClient c;
  const std::string a = c.stable_static("a", "inst");
  const std::string b = c.join("b", "").member_id;
  JoinEvent event = c.join_event("b", b);
  event.rebalance_timeout_ms = 5000;
  const GroupToken waits = c.join_later(event);
  for (int i = 0; i < 30; ++i) {
    c.pass(1s);
    static_cast<void>(c.heartbeat(a, 1, "inst"));
  }
  const JoinReply reply = c.take_join(waits);
  EXPECT_EQ(reply.leader, b);
  ASSERT_EQ(reply.members.size(), 2U);
  EXPECT_EQ(c.heartbeat(a, 2, "inst"), ErrorCode::kNone);
}

TEST(Groups, AStaticMemberIsRemovedByItsInstance) {
  GroupClient c;
  const std::string id = c.stable_static("a", "inst");
  EXPECT_EQ(c.leave({{"wrong", "inst"}}).members[0].error, ErrorCode::kFencedInstanceId);
  EXPECT_EQ(c.leave({{"", "inst"}}).members[0].error, ErrorCode::kNone);
  EXPECT_EQ(c.state(), GroupState::kEmpty);
}

TEST(Groups, CommitsAreAdmittedByGeneration) {
  GroupClient c;
  EXPECT_EQ(c.commit("x", 1), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(c.commit("x", 1, 9), ErrorCode::kGroupIdNotFound);
  EXPECT_EQ(c.groups.size(), 0U);
  EXPECT_EQ(c.commit("", -1), ErrorCode::kNone);
  for (const std::string& name : {std::string(), std::string(32768, 'x')})
    EXPECT_EQ(c.groups.admit_commit({name, "", {}, -1}, 9, c.now), ErrorCode::kInvalidGroupId);
  const std::string id = c.join("a", "").member_id;
  c.join("a", id);
  EXPECT_EQ(c.commit(id, 1), ErrorCode::kRebalanceInProgress);
  const GroupToken syncs = c.sync_later(id, 1, {});
  c.store_all(true);
  c.take_sync(syncs);
  EXPECT_EQ(c.commit(id, 1), ErrorCode::kNone);
  EXPECT_EQ(c.commit(id, 0), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(c.commit("x", 1), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.commit("", -1), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(c.groups.admit_txn_commit({"g", "", {}, -1}, c.now), ErrorCode::kNone);
  c.pass(9s);
  EXPECT_EQ(c.commit(id, 1), ErrorCode::kNone);
  c.pass(9s);
  EXPECT_EQ(c.state(), GroupState::kStable);
  c.join_later("b", c.join("b", "").member_id);
  EXPECT_EQ(c.commit(id, 1), ErrorCode::kNone) << "what was read before the rebalance";
}

TEST(Groups, GroupsAreDescribedListedAndRemoved) {
  GroupClient c;
  EXPECT_FALSE(c.groups.describe("g").has_value());
  EXPECT_EQ(c.groups.remove("g"), ErrorCode::kGroupIdNotFound);
  const std::string id = c.stable({"a"})[0];
  const GroupDescription told = c.groups.describe("g").value();
  EXPECT_EQ(group_state_name(told.state), "Stable");
  EXPECT_EQ(told.protocol, "range");
  ASSERT_EQ(told.members.size(), 1U);
  EXPECT_EQ(told.members[0].member_id, id);
  EXPECT_EQ(told.members[0].client_host, "/127.0.0.1");
  EXPECT_EQ(told.members[0].metadata, "a");
  c.groups.load("offsets-only", nullptr, c.now, c.out);
  const auto count = [&](std::vector<std::string> states, std::vector<std::string> types) {
    return c.groups.list(states, types).size();
  };
  EXPECT_EQ(count({}, {}), 2U);
  EXPECT_EQ(count({"stable"}, {"Classic"}), 1U);
  EXPECT_EQ(count({"Empty", "Dead"}, {}), 1U);
  EXPECT_EQ(count({}, {"consumer"}), 0U);
  EXPECT_EQ(c.groups.remove("g"), ErrorCode::kNonEmptyGroup);
  c.leave({{id, {}}});
  EXPECT_EQ(c.groups.remove("g"), ErrorCode::kNone);
  EXPECT_EQ(c.groups.remove("offsets-only"), ErrorCode::kNone);
  EXPECT_EQ(c.groups.next_deadline(), std::nullopt);
}

TEST(Groups, OneWithoutMembersIsThereAsLongAsOffsetsAreStored) {
  GroupClient c;
  EXPECT_EQ(c.commit("", -1), ErrorCode::kNone);
  EXPECT_EQ(c.groups.size(), 0U) << "nothing was written yet";
  c.groups.load("g", nullptr, c.now, c.out);
  EXPECT_EQ(c.state(), GroupState::kEmpty);
  c.groups.drop_stored("g");
  c.groups.drop_stored("h");
  EXPECT_EQ(c.groups.size(), 0U);

  // Offsets of one that somebody is about to join.
  const std::string id = c.join("a", "").member_id;
  c.groups.load("g", nullptr, c.now, c.out);
  c.groups.drop_stored("g");
  EXPECT_EQ(c.groups.size(), 1U);
  c.groups.load("g", nullptr, c.now, c.out);
  c.pass(10s);
  EXPECT_EQ(c.groups.size(), 1U);
  c.groups.drop_stored("g");
  EXPECT_EQ(c.groups.size(), 0U);
  c.groups.check();
}

TEST(Groups, AGroupGoesOnAfterARestart) {
  GroupClient c;
  const std::string id = c.join(c.static_event("a", "", "inst")).member_id;
  const GroupToken syncs = c.sync_later(id, 1, {{id, "mine"}});
  const GroupValue value = c.stores[0].value;
  c.store_all(true);
  c.take_sync(syncs);
  c.restart();
  c.groups.load("g", &value, c.now, c.out);
  EXPECT_EQ(c.state(), GroupState::kStable);
  EXPECT_EQ(c.heartbeat(id, 1, "inst"), ErrorCode::kNone);
  EXPECT_EQ(c.sync(id, 1).assignment, "mine");
  c.pass(10s);
  EXPECT_EQ(c.state(), GroupState::kEmpty);
}

TEST(Groups, WhoWaitsIsToldWhenTheServerEnds) {
  GroupClient c;
  const std::vector<std::string> ids = c.stable({"a", "b"});
  const GroupToken waits = c.join_later("a", ids[0]);
  c.groups.unload(c.now, c.out);
  c.sort();
  EXPECT_EQ(c.take_join(waits).error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.groups.size(), 0U);
  // Another node may have them: that they are not here says nothing of them.
  EXPECT_EQ(c.join("a", "").error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.join("a", ids[0]).error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.sync(ids[0], 2).error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.heartbeat(ids[0], 2), ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.commit(ids[0], 2), ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.commit("", -1), ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.leave({{ids[0], {}}}).error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(c.groups.remove("g"), ErrorCode::kNotCoordinator);
  c.groups.serve();
  EXPECT_EQ(c.heartbeat(ids[0], 2), ErrorCode::kUnknownMemberId);
}

}  // namespace
}  // namespace spool::broker
