#pragma once
/// The coordinator of all consumer groups of both protocols, as its clients see Kafka's
/// (KIP-62, 134, 345, 394, 429, 559, 800, 814, 848). It knows no socket, clock, thread or file: it
/// is told what happened and when, and answers with actions.
///
/// A call appends to `out` what is to be done: replies to requests by their tokens, those of the
/// call among them where they can be answered, and records to store. The server does all of it, in
/// order. It calls on_time() when next_deadline() has come, forget() when a connection ends, and
/// stored() when a record is on disk or could not be written: an assignment, and the new id of a
/// static member, are told only then. A heartbeat, a leave and a commit are answered at once.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/group/group.h"
#include "broker/group/group_events.h"

namespace spool::broker {

class ConsumerGroup;

/// Not thread-safe: one thread calls it.
class Groups {
 public:
  /// `new_uuid` gives a text that was never given before, for ids of members.
  Groups(const GroupConfig& config, std::function<std::string()> new_uuid,
         GroupLookups lookups = {});

  /// A group that was stored, at the start or since; no value: one of which there are offsets only.
  /// Members have their session's time to be heard of. One that is there stays as it is.
  void load(std::string_view group_id, const GroupValue* value, GroupTime now, GroupActions& out);
  /// The same for a stored consumer group.
  void load_consumer(std::string_view group_id, const ConsumerGroupValue& value, GroupTime now,
                     GroupActions& out);
  /// Ends all groups: who waits is told to look for its coordinator anew, and so is who comes until
  /// serve(), for a group that is not here may be elsewhere.
  void unload(GroupTime now, GroupActions& out);
  void serve() { served_ = true; }
  /// The same for who waits, and the groups stay as they are.
  void answer_all(GroupTime now, GroupActions& out);

  /// Answered by a ConsumerHeartbeatReply once the state that it reports is durable.
  void consumer_heartbeat(const ConsumerHeartbeatEvent& event, GroupTime now, GroupActions& out);
  void join(JoinEvent event, GroupTime now, GroupActions& out);
  void sync(SyncEvent event, GroupTime now, GroupActions& out);
  [[nodiscard]] kafka::ErrorCode heartbeat(const GroupCaller& caller, GroupTime now);
  [[nodiscard]] LeaveReply leave(const LeaveEvent& event, GroupTime now, GroupActions& out);
  /// May the caller commit offsets? Also for a group that is not there, where nobody in particular
  /// asks: load() is told when something of it is stored. `version` is that of OffsetCommit: from 9
  /// on a client knows GROUP_ID_NOT_FOUND.
  [[nodiscard]] kafka::ErrorCode admit_commit(const GroupCaller& caller, std::int16_t version,
                                              GroupTime now);
  /// Of TxnOffsetCommit: a transaction may commit for a group without being a member.
  [[nodiscard]] kafka::ErrorCode admit_txn_commit(const GroupCaller& caller, GroupTime now);
  /// Validates the member id and epoch of OffsetFetch; an admin client sends "" and -1.
  [[nodiscard]] kafka::ErrorCode admit_fetch(const GroupCaller& caller) const;

  /// The record of `ticket` is on disk, or is not. A ticket of a group that has gone is ignored.
  void stored(StoreTicket ticket, bool ok, GroupTime now, GroupActions& out);
  /// Nobody waits for the reply any more; the member stays until its session has lapsed.
  void forget(GroupToken token);
  /// When to call on_time(); perhaps earlier than needed, never later.
  [[nodiscard]] std::optional<GroupTime> next_deadline() const;
  void on_time(GroupTime now, GroupActions& out);

  /// None: it is not there, and Dead to clients that do not know GROUP_ID_NOT_FOUND.
  [[nodiscard]] std::optional<GroupDescription> describe(std::string_view group_id) const;
  /// The topics that the members subscribe to, also during a rebalance. nullopt if a classic
  /// member's subscription is malformed.
  [[nodiscard]] std::optional<TopicNameSet> subscribed_topics(std::string_view group_id) const;
  /// None if the group does not exist or is a classic group.
  [[nodiscard]] std::optional<ConsumerGroupDescription> describe_consumer(
      std::string_view group_id) const;
  /// Names of states and types as clients write them, in any case; none: all. By id.
  [[nodiscard]] std::vector<GroupListing> list(std::span<const std::string> states,
                                               std::span<const std::string> types) const;
  /// NON_EMPTY_GROUP and GROUP_ID_NOT_FOUND. The caller writes the tombstones of the group and of
  /// its offsets, after what it was told to store before.
  [[nodiscard]] kafka::ErrorCode remove(std::string_view group_id);
  /// Nothing of the group is stored any more: it goes, unless somebody has come.
  void drop_stored(std::string_view group_id);
  [[nodiscard]] std::size_t size() const { return groups_.size(); }
  /// Aborts where something contradicts itself; for tests.
  void check() const;

 private:
  struct Entry {
    Group group;
    std::optional<GroupTime> wake_at;  ///< as wakes_ has it
    /// If set, this is the group, and `group` is empty and unused.
    std::shared_ptr<ConsumerGroup> consumer = {};
  };
  using Map = std::map<std::string, Entry, std::less<>>;

  [[nodiscard]] GroupTurn turn(GroupTime now, GroupActions& out);
  /// After a call to the group: timers, and which tokens wait. `out` is looked at from `from` on.
  void settle(Map::iterator it, GroupActions& out, std::size_t from);
  /// Takes the replies that nobody waits for any more out of `out`.
  void drop_unawaited(GroupActions& out, std::size_t from);
  void wait(GroupToken token, const std::string& group_id);
  /// What is told of a group that is not here.
  [[nodiscard]] kafka::ErrorCode missing(kafka::ErrorCode error) const {
    return served_ ? error : kafka::ErrorCode::kNotCoordinator;
  }
  [[nodiscard]] kafka::ErrorCode admit(const GroupCaller& caller, std::int16_t version,
                                       bool transactional, GroupTime now);

  GroupConfig config_;
  std::function<std::string()> new_uuid_;
  GroupLookups lookups_;
  StoreTicket last_ticket_ = 0;
  bool served_ = true;
  Map groups_;
  std::set<std::pair<GroupTime, std::string>> wakes_;
  std::unordered_map<GroupToken, std::string> waiting_;  ///< to the id of the group
  std::unordered_map<StoreTicket, std::string> storing_;
};

}  // namespace spool::broker
