#pragma once
/// Members of a group, as tests of the coordinator need them: a clock that is set by hand, replies
/// by token, records to store in a row.

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "broker/group/groups.h"

namespace spool::broker {

class GroupClient {
 public:
  GroupConfig config;
  int uuids = 0;
  GroupTime now{1000000};
  GroupActions out;
  Groups groups = make();
  std::vector<StoreGroup> stores;
  std::map<GroupToken, JoinReply> joins;
  std::map<GroupToken, SyncReply> syncs;
  GroupToken last_token = 0;
  std::int32_t generation = 0;  ///< that stable() ended with

  void restart() { groups = make(); }
  /// Puts the actions where they belong.
  void sort() {
    for (GroupAction& action : out) {
      if (auto* join = std::get_if<JoinReply>(&action)) {
        const GroupToken token = join->token;
        EXPECT_TRUE(joins.emplace(token, std::move(*join)).second) << "answered twice";
      } else if (auto* sync = std::get_if<SyncReply>(&action)) {
        const GroupToken token = sync->token;
        EXPECT_TRUE(syncs.emplace(token, std::move(*sync)).second) << "answered twice";
      } else {
        stores.push_back(std::move(std::get<StoreGroup>(action)));
      }
    }
    out.clear();
    groups.check();
  }
  void pass(std::chrono::milliseconds time) {
    const GroupTime end = now + time;
    while (groups.next_deadline() && *groups.next_deadline() <= end) {
      now = std::max(now, *groups.next_deadline());
      groups.on_time(now, out);
    }
    now = end;
    sort();
  }
  void store_all(bool ok) {
    for (const StoreGroup& store : std::exchange(stores, {}))
      groups.stored(store.ticket, ok, now, out);
    sort();
  }

  static JoinEvent join_event(const std::string& client, const std::string& member_id) {
    JoinEvent event;
    event.group_id = "g";
    event.member_id = member_id;
    event.client_id = client;
    event.client_host = "/127.0.0.1";
    event.protocol_type = "consumer";
    event.protocols = {{"range", client}};
    event.session_timeout_ms = 10000;
    event.rebalance_timeout_ms = 30000;
    event.takes_member_id = true;
    event.skips_assignment = true;
    return event;
  }
  static JoinEvent static_event(const std::string& client, const std::string& member_id,
                                const std::string& instance) {
    JoinEvent event = join_event(client, member_id);
    event.instance_id = instance;
    return event;
  }
  GroupToken join_later(JoinEvent event) {
    event.token = ++last_token;
    groups.join(std::move(event), now, out);
    sort();
    return last_token;
  }
  GroupToken join_later(const std::string& client, const std::string& member_id) {
    return join_later(join_event(client, member_id));
  }
  JoinReply join(JoinEvent event) { return take_join(join_later(std::move(event))); }
  JoinReply join(const std::string& client, const std::string& member_id) {
    return join(join_event(client, member_id));
  }
  static SyncEvent sync_event(const std::string& member_id, std::int32_t gen) {
    SyncEvent event;
    event.group_id = "g";
    event.member_id = member_id;
    event.generation = gen;
    return event;
  }
  GroupToken sync_later(SyncEvent event) {
    event.token = ++last_token;
    groups.sync(std::move(event), now, out);
    sort();
    return last_token;
  }
  GroupToken sync_later(const std::string& member_id, std::int32_t gen,
                        std::vector<SyncEvent::Assignment> assignments = {}) {
    SyncEvent event = sync_event(member_id, gen);
    event.assignments = std::move(assignments);
    return sync_later(std::move(event));
  }
  SyncReply sync(SyncEvent event) { return take_sync(sync_later(std::move(event))); }
  SyncReply sync(const std::string& member_id, std::int32_t gen) {
    return sync(sync_event(member_id, gen));
  }
  kafka::ErrorCode heartbeat(const std::string& member_id, std::int32_t gen,
                             std::optional<std::string> instance = {}) {
    return groups.heartbeat({"g", member_id, std::move(instance), gen}, now);
  }
  kafka::ErrorCode commit(const std::string& member_id, std::int32_t gen,
                          std::int16_t version = 8) {
    return groups.admit_commit({"g", member_id, {}, gen}, version, now);
  }
  LeaveReply leave(std::vector<LeaveEvent::Member> members) {
    LeaveReply reply = groups.leave({"g", std::move(members)}, now, out);
    sort();
    return reply;
  }

  bool answered(GroupToken token) const { return joins.contains(token) || syncs.contains(token); }
  JoinReply take_join(GroupToken token) {
    EXPECT_TRUE(joins.contains(token)) << "join " << token << " waits";
    return joins[token];
  }
  SyncReply take_sync(GroupToken token) {
    EXPECT_TRUE(syncs.contains(token)) << "sync " << token << " waits";
    return syncs[token];
  }
  GroupState state() const {
    const auto told = groups.describe("g");
    return told ? told->state : GroupState::kDead;
  }

  /// The ids of the clients, when all have joined and have an assignment; the first leads.
  std::vector<std::string> stable(const std::vector<std::string>& clients) {
    std::vector<std::string> ids;
    std::vector<GroupToken> waits;
    for (const std::string& client : clients) {
      ids.push_back(join(client, "").member_id);
      waits.clear();
      for (std::size_t i = ids.size(); i-- > 0;)
        waits.push_back(join_later(clients[i], ids[i]));
    }
    generation = take_join(waits.back()).generation;
    waits.clear();
    for (const std::string& id : ids)
      waits.push_back(sync_later(id, generation));
    store_all(true);
    for (const GroupToken token : waits)
      EXPECT_EQ(take_sync(token).error, kafka::ErrorCode::kNone);
    EXPECT_EQ(state(), GroupState::kStable);
    return ids;
  }
  std::string stable_static(const std::string& client, const std::string& instance) {
    const std::string id = join(static_event(client, "", instance)).member_id;
    const GroupToken token = sync_later(id, 1, {{id, "mine"}});
    store_all(true);
    EXPECT_EQ(take_sync(token).assignment, "mine");
    return id;
  }

 private:
  Groups make() {
    return Groups(config, [this] { return std::to_string(++uuids); });
  }
};

}  // namespace spool::broker
