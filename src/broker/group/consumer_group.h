#pragma once
/// One group of the consumer protocol (KIP-848), which may also have classic members.
///
/// A change of members, subscriptions or topics increments the group epoch and computes a target
/// assignment. Each member converges on its own heartbeats: it revokes what it must give up,
/// advances to the group epoch, and receives new partitions as their owners release them.
///
/// Replies are held until the state that produced them is durable. One write is in flight at a
/// time, and changes made meanwhile share the next. A failed write is retried, not rolled back: to
/// a member it is the same as a lost response.
///
/// A group converts back to the classic protocol only when all members have the same generation, so
/// that none is fenced, and its stored epoch never decreases. A commit may carry an older epoch if
/// the member has lost no partition since. Every heartbeat response repeats the assignment until
/// the member reports it, because librdkafka gives no sign of a response that timed out.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/group/group.h"

namespace spool::broker {

inline constexpr std::string_view kConsumerGroupType = "consumer";

struct HeartbeatError {
  kafka::ErrorCode code = kafka::ErrorCode::kNone;
  std::string message;
  [[nodiscard]] static HeartbeatError group_full(std::size_t max_size);
  [[nodiscard]] ConsumerHeartbeatReply reply(GroupToken token) const;
};

/// The checks that do not depend on the state of the group.
[[nodiscard]] std::optional<HeartbeatError> validate_heartbeat(const ConsumerHeartbeatEvent& event,
                                                               const ConsumerGroupConfig& config);

/// Not thread-safe. Methods named as in Group have the same contract.
class ConsumerGroup {
 public:
  ConsumerGroup(std::string id, const ConsumerGroupValue& value, GroupTurn& turn);

  /// The state of `classic` as a consumer group, or why `event` cannot convert it.
  [[nodiscard]] static std::variant<ConsumerGroupValue, HeartbeatError> upgrade(
      const GroupTurn& turn, const Group& classic, const ConsumerHeartbeatEvent& event);
  /// The equivalent classic group, if a conversion is possible now and would fence no member.
  [[nodiscard]] std::optional<Group> downgrade(GroupTurn& turn) const;

  void consumer_heartbeat(GroupTurn& turn, const ConsumerHeartbeatEvent& event,
                          ConsumerGroupConfig config);
  void join(GroupTurn& turn, const JoinEvent& event);
  void sync(GroupTurn& turn, const SyncEvent& event);
  [[nodiscard]] kafka::ErrorCode heartbeat(GroupTurn& turn, const GroupCaller& caller);
  [[nodiscard]] LeaveReply leave(GroupTurn& turn, const LeaveEvent& event);
  [[nodiscard]] kafka::ErrorCode admit_commit(const GroupCaller& caller, std::int16_t version,
                                              bool transactional) const;
  [[nodiscard]] kafka::ErrorCode admit_fetch(const GroupCaller& caller) const;
  void stored(GroupTurn& turn, StoreTicket ticket, bool ok);
  void on_time(GroupTurn& turn);
  void answer_all(GroupTurn& turn, kafka::ErrorCode error);

  [[nodiscard]] bool empty() const { return members_.empty(); }
  [[nodiscard]] bool holds_replies() const { return !held_.empty(); }
  [[nodiscard]] std::optional<GroupTime> wake_at() const { return wake_at_; }
  [[nodiscard]] GroupState state() const;
  [[nodiscard]] static std::string protocol_type() { return std::string(kConsumerGroupType); }
  [[nodiscard]] GroupDescription describe() const;
  [[nodiscard]] ConsumerGroupDescription describe_consumer(const GroupLookups& lookups) const;
  void check() const;

 private:
  struct Member : ConsumerMemberValue {
    GroupTime session_deadline{0};
    /// To revoke partitions or, for a classic member, to send the next JoinGroup or SyncGroup.
    std::optional<GroupTime> rebalance_deadline;
    /// The member has lost no partition since this epoch, so commits from it on are still valid.
    std::int32_t commit_epoch = 0;
    bool resend_assignment = true;
    PartitionsById reported;    ///< the partitions that the member last said it owns
    bool has_reported = false;  ///< to this coordinator: reports are not stored
    /// Set while that report may be out of date; see trusted_report().
    std::optional<GroupTime> trust_report_at;
  };
  using Members = std::map<std::string, Member, std::less<>>;
  struct Regex {
    TopicNameSet topics;
    GroupTime refresh_at{0};
  };
  using TopicMap = std::map<std::string, GroupTopic, std::less<>>;
  using Reply = std::variant<JoinReply, SyncReply, ConsumerHeartbeatReply>;

  // consumer_group.cc: members, timers, storage, offsets.
  [[nodiscard]] kafka::ErrorCode check_member(std::string_view member_id,
                                              const std::optional<std::string>& instance_id) const;
  [[nodiscard]] bool has_room(std::string_view member_id,
                              const std::optional<std::string>& instance_id) const;
  /// Finds or adds a member. A static member inherits the assignment of its previous process.
  Member& enroll(const std::string& member_id, const std::optional<std::string>& instance_id);
  void set_metadata(Member& member, ConsumerMemberMetadata metadata);
  Members::iterator drop(Members::iterator it);
  GroupTime arm(GroupTime at);
  void arm_session(const GroupTurn& turn, Member& member);
  void arm_rebalance(const GroupTurn& turn, Member& member);
  void respond(GroupTurn& turn, Reply reply);
  void release_covered(GroupTurn& turn);
  void flush(GroupTurn& turn);
  [[nodiscard]] ConsumerGroupValue value() const;

  // consumer_assignment.cc: target assignment and reconciliation.
  [[nodiscard]] TopicNameSet subscribed_topics() const;
  [[nodiscard]] TopicMap look_up_topics(const GroupLookups& lookups) const;
  [[nodiscard]] std::string assignor() const;
  void update_target(const GroupTurn& turn);
  /// Returns whether the target of any member changed.
  bool compute_target(const TopicMap& topics);
  [[nodiscard]] bool reconciled(const Member& member) const {
    return member.current.epoch == epoch_ && member.current.state == ConsumerMemberState::kStable;
  }
  /// The owned partitions to reconcile with; nullopt if they are not known.
  [[nodiscard]] static std::optional<PartitionsById> trusted_report(
      const GroupTurn& turn, Member& member, const ConsumerHeartbeatEvent& event);
  /// Takes one step toward the target. `known_epoch` is the last epoch that the member has seen.
  void reconcile(const GroupTurn& turn, Member& member, std::int32_t known_epoch,
                 const std::optional<PartitionsById>& owned);
  void set_current(Member& member, ConsumerMemberAssignment current);
  void count_owner(const ConsumerMemberAssignment& current, int delta);
  /// Whether the member has the partition or no other member owns it.
  [[nodiscard]] bool available(const Member& member, const Uuid& topic,
                               std::int32_t partition) const;

  // consumer_heartbeat.cc
  [[nodiscard]] std::optional<HeartbeatError> check_heartbeat(
      const ConsumerHeartbeatEvent& event) const;
  void resolve_regex(const GroupTurn& turn, const Member& member,
                     const ConsumerHeartbeatEvent& event);
  void depart(GroupTurn& turn, const ConsumerHeartbeatEvent& event);

  // consumer_classic.cc: classic members and migration.
  [[nodiscard]] bool all_support(std::string_view protocol) const;
  [[nodiscard]] kafka::ErrorCode check_join(const JoinEvent& event) const;
  [[nodiscard]] kafka::ErrorCode check_classic(const GroupCaller& caller) const;
  [[nodiscard]] static std::string classic_assignment(const Member& member, const TopicMap& topics);

  std::string id_;
  ConsumerGroupConfig config_;
  std::int32_t epoch_ = 0;
  bool target_stale_ = false;  ///< the next update_target() starts a new epoch
  Members members_;
  std::map<std::string, std::string, std::less<>> statics_;  ///< instance id to member id
  std::map<std::string, Regex, std::less<>> regexes_;
  /// The subscribed topics that exist; none until the first lookup.
  std::optional<TopicMap> topics_;
  GroupTime topics_refresh_at_{0};
  /// Assigned or being revoked. Only a converted classic group can have a count above one.
  std::map<std::pair<Uuid, std::int32_t>, int> owners_;

  bool dirty_ = false;  ///< changed since the last write began
  std::optional<StoreTicket> writing_;
  std::vector<Reply> held_;
  std::size_t covered_ = 0;  ///< how many of held_ need only the write in flight
  std::optional<GroupTime> wake_at_;
};

[[nodiscard]] inline bool includes_partition(const PartitionsById& set, const Uuid& topic,
                                             std::int32_t partition) {
  const auto found = set.find(topic);
  return found != set.end() && found->second.contains(partition);
}

/// Whether `test(topic, partition)` holds for any partition of `set`.
[[nodiscard]] bool any_partition(const PartitionsById& set, const auto& test) {
  for (const auto& [topic, partitions] : set)
    for (const std::int32_t partition : partitions)
      if (test(topic, partition)) return true;
  return false;
}

}  // namespace spool::broker
