// The coordinator of groups under events in any order: what must hold whatever happens.

#include <map>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "broker/group/groups.h"

namespace spool::broker {
namespace {

using kafka::ErrorCode;

class RandomEvents {
 public:
  RandomEvents(unsigned seed, std::chrono::milliseconds delay) : rng_(seed) {
    config_.max_size = 6;
    config_.initial_rebalance_delay = delay;
    groups_ = Groups(config_, [this] { return std::to_string(++uuids_); });
  }

  void run(int events) {
    for (int i = 0; i < events && !::testing::Test::HasFailure(); ++i) {
      step();
      look();
      groups_.check();
    }
    finish();
  }
  int assignments_told = 0;
  int fenced = 0;

 private:
  int below(int n) { return std::uniform_int_distribution<int>(0, n - 1)(rng_); }
  std::string life(const std::string& group) { return group + "#" + std::to_string(lives_[group]); }
  std::string group() { return "g" + std::to_string(below(3)); }
  /// An id that was told to some client of the group at some time, mostly a late one.
  std::string member(const std::string& group) {
    const std::vector<std::string>& ids = ids_[group];
    if (ids.empty() || below(20) == 0) return "nobody";
    const int back = below(std::min(static_cast<int>(ids.size()), 8));
    return ids[ids.size() - 1 - static_cast<std::size_t>(back)];
  }
  std::optional<std::string> instance(const std::string& id) {
    if (below(30) == 0) return "i0";
    const auto found = instances_.find(id);
    return found == instances_.end() ? std::nullopt : std::optional(found->second);
  }
  std::int32_t generation(const std::string& group) {
    return below(10) == 0 ? below(100) : generations_[group];
  }

  void step() {
    const std::string g = group();
    const std::string id = member(g);
    switch (below(12)) {
      case 0:
      case 1:
      case 2:
        return join(g, below(3) == 0 ? "" : id);
      case 3:
      case 4:
      case 5:
        return sync(g, id);
      case 6:
        static_cast<void>(groups_.heartbeat({g, id, instance(id), generation(g)}, now_));
        return;
      case 7:
        if (below(4) == 0)
          static_cast<void>(
              groups_.leave({g, {{below(3) == 0 ? "" : id, instance(id)}}}, now_, out_));
        return;
      case 8:
        static_cast<void>(groups_.admit_commit({g, id, instance(id), generation(g)}, 8, now_));
        return;
      case 9:
        return answer_store();
      case 10:
        if (!waiting_.empty() && below(8) == 0) {
          const GroupToken token = *waiting_.begin();
          groups_.forget(token);
          waiting_.erase(token);
        }
        if (below(50) == 0 && groups_.remove(g) == ErrorCode::kNone) ++lives_[g];
        return;
      default:
        return pass(std::chrono::milliseconds(below(8) == 0 ? below(20000) : below(800)));
    }
  }

  void join(const std::string& g, const std::string& id) {
    JoinEvent event;
    event.token = ++last_token_;
    event.group_id = g;
    event.member_id = id;
    event.client_id = "c";
    event.protocol_type = below(40) == 0 ? "connect" : "consumer";
    event.protocols = {{"range", std::to_string(below(2))}};
    if (below(4) == 0) event.protocols.insert(event.protocols.begin(), {"sticky", ""});
    event.session_timeout_ms = 6000 + below(4000);
    event.rebalance_timeout_ms = below(12000) - 1;
    event.takes_member_id = below(4) != 0;
    event.skips_assignment = below(2) == 0;
    event.instance_id =
        id.empty() ? (below(3) == 0 ? std::optional("i" + std::to_string(below(3))) : std::nullopt)
                   : instance(id);
    asked_[event.token] = {g, id, event.instance_id};
    waiting_.insert(event.token);
    groups_.join(std::move(event), now_, out_);
  }

  void sync(const std::string& g, const std::string& id) {
    SyncEvent event;
    event.token = ++last_token_;
    event.group_id = g;
    event.member_id = id;
    event.instance_id = instance(id);
    event.generation = generation(g);
    // The text says which life of the group, which generation, which request.
    const std::string text =
        life(g) + " " + std::to_string(event.generation) + " " + std::to_string(event.token);
    const std::vector<std::string>& ids = ids_[g];
    for (std::size_t i = ids.size() > 12 ? ids.size() - 12 : 0; i < ids.size(); ++i)
      event.assignments.push_back({ids[i], text});
    asked_[event.token] = {g, id, event.instance_id};
    waiting_.insert(event.token);
    groups_.sync(std::move(event), now_, out_);
  }

  void answer_store() {
    if (stores_.empty()) return;
    const StoreTicket ticket = stores_.front();
    stores_.erase(stores_.begin());
    groups_.stored(ticket, below(6) != 0, now_, out_);
  }

  void pass(std::chrono::milliseconds time) {
    const GroupTime end = now_ + time;
    int wakes = 0;
    while (groups_.next_deadline() && *groups_.next_deadline() <= end) {
      ASSERT_LT(++wakes, 2000) << "timers run on the spot";
      now_ = std::max(now_, *groups_.next_deadline());
      groups_.on_time(now_, out_);
    }
    now_ = end;
    ASSERT_TRUE(!groups_.next_deadline() ||
                *groups_.next_deadline() <= now_ + config_.max_session_timeout);
  }

  void look() {
    for (const GroupAction& action : out_) {
      if (const auto* join = std::get_if<JoinReply>(&action)) {
        look_at(*join);
      } else if (const auto* sync = std::get_if<SyncReply>(&action)) {
        look_at(*sync);
      } else {
        const StoreGroup& store = std::get<StoreGroup>(action);
        stores_.push_back(store.ticket);
        std::set<std::string> ids;
        std::set<std::string> instances;
        for (const GroupMemberValue& m : store.value.members) {
          ASSERT_TRUE(ids.insert(m.member_id).second);
          ASSERT_TRUE(!m.instance_id || instances.insert(*m.instance_id).second);
        }
        ASSERT_LE(ids.size(), config_.max_size);
      }
    }
    out_.clear();
  }

  void look_at(const JoinReply& reply) {
    ASSERT_EQ(waiting_.erase(reply.token), 1U) << "answered twice, or forgotten";
    const auto& [g, id, inst] = asked_.at(reply.token);
    if (reply.error == ErrorCode::kFencedInstanceId) ++fenced;
    if (reply.error != ErrorCode::kNone && reply.error != ErrorCode::kMemberIdRequired) return;
    ids_[g].push_back(reply.member_id);
    if (inst) instances_[reply.member_id] = *inst;
    if (reply.error != ErrorCode::kNone) return;
    ASSERT_TRUE(id.empty() || id == reply.member_id);
    generations_[g] = reply.generation;
    // What one generation is told is one: a leader is another only by coming back as itself.
    const auto told = told_.try_emplace({life(g), reply.generation}, *reply.protocol).first;
    ASSERT_EQ(told->second, *reply.protocol);
    ASSERT_EQ(reply.protocol_type.has_value(), true);
    std::set<std::string> ids;
    for (const JoinReply::Member& m : reply.members)
      ASSERT_TRUE(ids.insert(m.member_id).second);
    ASSERT_TRUE(ids.empty() || ids.contains(reply.member_id));
    ASSERT_TRUE(ids.empty() || reply.leader == reply.member_id);
  }

  void look_at(const SyncReply& reply) {
    ASSERT_EQ(waiting_.erase(reply.token), 1U) << "answered twice, or forgotten";
    if (reply.error != ErrorCode::kNone) {
      ASSERT_EQ(reply.assignment, "");
      return;
    }
    ++assignments_told;
    const auto& [g, id, inst] = asked_[reply.token];
    if (reply.assignment.empty()) return;
    // "LIFE GENERATION REQUEST": one request a generation.
    const std::size_t end = reply.assignment.rfind(' ');
    const std::string generation = reply.assignment.substr(0, end);
    ASSERT_TRUE(generation.starts_with(life(g) + " ")) << generation;
    const auto current = assigned_.try_emplace(generation, reply.assignment).first;
    ASSERT_EQ(current->second, reply.assignment);
  }

  /// All is stored and time passes: nobody waits any more.
  void finish() {
    for (int i = 0; i < 100 && !::testing::Test::HasFailure(); ++i) {
      look();
      while (!stores_.empty())
        answer_store();
      pass(std::chrono::seconds(60));
      look();
    }
    EXPECT_TRUE(waiting_.empty()) << waiting_.size() << " requests are never answered";
    EXPECT_EQ(groups_.next_deadline(), std::nullopt);
    for (const GroupListing& g : groups_.list({}, {}))
      EXPECT_EQ(g.state, GroupState::kEmpty);
  }

  std::mt19937 rng_;
  GroupConfig config_;
  int uuids_ = 0;
  Groups groups_{config_, {}};
  GroupTime now_{0};
  GroupActions out_;
  GroupToken last_token_ = 0;
  std::set<GroupToken> waiting_;
  std::vector<StoreTicket> stores_;
  std::map<GroupToken, std::tuple<std::string, std::string, std::optional<std::string>>> asked_;
  std::map<std::string, std::vector<std::string>> ids_;
  std::map<std::string, std::string> instances_;
  std::map<std::string, std::int32_t> generations_;
  std::map<std::string, int> lives_;  ///< how often the group was removed
  std::map<std::pair<std::string, std::int32_t>, std::string> told_;
  std::map<std::string, std::string> assigned_;
};

TEST(GroupsAtRandom, WhatMustHoldHolds) {
  RandomEvents events(1, std::chrono::milliseconds(0));
  events.run(100000);
  EXPECT_GT(events.assignments_told, 300);
  EXPECT_GT(events.fenced, 10);
}

TEST(GroupsAtRandom, WhatMustHoldHoldsWithADelay) {
  RandomEvents events(2, std::chrono::milliseconds(700));
  events.run(30000);
  EXPECT_GT(events.assignments_told, 100);
}

}  // namespace
}  // namespace spool::broker
