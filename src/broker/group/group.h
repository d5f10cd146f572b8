#pragma once
/// One group of the classic protocol. Groups has all of them, and is what a server calls.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/group/group_events.h"

namespace spool::broker {

/// Kafka gives a new member, which cannot heartbeat while its join waits, so long.
inline constexpr std::chrono::minutes kNewMemberJoinTimeout{5};
/// So many member ids may have been handed out to clients that have not joined with them yet.
inline constexpr std::size_t kPendingMembersMax = 10000;

/// What an event comes with.
struct GroupTurn {
  const GroupConfig& config;
  const std::function<std::string()>& new_uuid;
  const GroupLookups& lookups;
  StoreTicket& last_ticket;
  GroupTime now;
  GroupActions& out;
};

/// Not thread-safe. Arguments have been checked as far as the group does not matter.
class Group {
 public:
  explicit Group(std::string id) : id_(std::move(id)) {}
  /// A group as it was stored. Its members have a session timeout's time to be heard of.
  Group(std::string id, const GroupValue& value, GroupTurn& turn);

  void join(GroupTurn& turn, JoinEvent event);
  void sync(GroupTurn& turn, SyncEvent event);
  [[nodiscard]] kafka::ErrorCode heartbeat(GroupTurn& turn, const GroupCaller& caller);
  [[nodiscard]] LeaveReply leave(GroupTurn& turn, const LeaveEvent& event);
  [[nodiscard]] kafka::ErrorCode admit_commit(GroupTurn& turn, const GroupCaller& caller,
                                              bool transactional);
  void stored(GroupTurn& turn, StoreTicket ticket, bool ok);
  void on_time(GroupTurn& turn);
  /// Answers all that wait with `error`.
  void answer_all(GroupTurn& turn, kafka::ErrorCode error);
  /// Starts a rebalance; none may be in preparation.
  void prepare(GroupTurn& turn);

  /// Whether offsets are stored that were committed without members: then it is kept although
  /// nobody has ever joined.
  void keep(bool kept) { kept_ = kept; }
  /// Nobody is or was there.
  [[nodiscard]] bool disposable() const;
  /// When on_time() has something to do; perhaps earlier, never later.
  [[nodiscard]] std::optional<GroupTime> wake_at() const { return wake_at_; }
  [[nodiscard]] GroupState state() const { return state_; }
  [[nodiscard]] const std::string& protocol_type() const { return protocol_type_; }
  [[nodiscard]] GroupDescription describe() const;
  /// For the protocol type "consumer". nullopt if a subscription is malformed.
  [[nodiscard]] std::optional<TopicNameSet> subscribed_topics() const;
  [[nodiscard]] GroupValue value() const;
  /// The protocols of a current member.
  [[nodiscard]] const std::vector<GroupProtocol>& protocols(const std::string& member_id) const {
    return members_.at(member_id).protocols;
  }
  /// Aborts where the group contradicts itself; for tests.
  void check() const;

 private:
  /// A request that is to be answered later. It still counts when its connection has gone.
  struct Waiting {
    bool on = false;
    std::optional<GroupToken> token;
  };
  struct Member {
    std::optional<std::string> instance_id;
    std::string client_id;
    std::string client_host;
    std::chrono::milliseconds session_timeout{0};
    std::chrono::milliseconds rebalance_timeout{0};
    std::vector<GroupProtocol> protocols;
    std::string assignment;
    std::uint64_t number = 0;  ///< in the order of coming
    bool is_new = true;        ///< has never been told of a generation
    Waiting join;
    Waiting sync;
    std::optional<GroupTime> expires;  ///< none while a request waits and the time has come
  };
  using Members = std::map<std::string, Member, std::less<>>;
  /// What a store action is about; one of an empty group is about nothing that waits.
  struct Storing {
    std::int32_t generation = 0;
    std::map<std::string, std::string, std::less<>> assignments;  ///< of the leader's sync
    /// Of a static member that came back: its new id, and what it was before.
    std::string new_id;
    std::string old_id;
    std::string old_leader;
    std::vector<GroupProtocol> old_protocols;
    std::chrono::milliseconds old_session_timeout{0};
    std::chrono::milliseconds old_rebalance_timeout{0};
    bool skips_assignment = false;
  };

  // group.cc: members, protocols, leader.
  [[nodiscard]] bool accepts(const GroupConfig& config, std::string_view member_id) const;
  [[nodiscard]] bool supports(std::string_view type,
                              const std::vector<GroupProtocol>& protocols) const;
  void set_protocols(Member& member, std::vector<GroupProtocol> protocols);
  [[nodiscard]] bool all_support(std::string_view protocol) const;
  [[nodiscard]] std::string select_protocol() const;
  [[nodiscard]] kafka::ErrorCode check_member(std::string_view member_id,
                                              const std::optional<std::string>& instance_id) const;
  [[nodiscard]] bool is_leader(std::string_view member_id) const { return leader_ == member_id; }
  [[nodiscard]] bool elect_joined_leader();
  [[nodiscard]] bool all_joined() const;
  [[nodiscard]] std::chrono::milliseconds rebalance_timeout() const;
  void drop(GroupTurn& turn, std::string_view member_id);
  void arm(std::optional<GroupTime>& timer, GroupTime at);
  void arm_session(GroupTurn& turn, Member& member);

  // group_join.cc: from the first join to a generation.
  void join_known(GroupTurn& turn, JoinEvent& event);
  void add(GroupTurn& turn, JoinEvent& event, const std::string& member_id);
  void update(GroupTurn& turn, JoinEvent& event, const std::string& member_id, Member& member);
  void replace_static(GroupTurn& turn, JoinEvent& event, const std::string& old_id,
                      const std::string& new_id);
  void prepare_or_complete(GroupTurn& turn);
  void complete_join_if_all(GroupTurn& turn);
  void complete_join(GroupTurn& turn);
  void join_time(GroupTurn& turn);
  void static_stored(GroupTurn& turn, const Storing& storing, bool ok);
  [[nodiscard]] JoinReply current_generation(const std::string& member_id) const;
  void reply_join(GroupTurn& turn, Member& member, JoinReply reply);
  void end_join(GroupTurn& turn, Member& member, kafka::ErrorCode error,
                std::string member_id = {});
  static void fail_join(GroupTurn& turn, GroupToken token, std::string member_id,
                        kafka::ErrorCode error);

  // group_sync.cc: assignments, heartbeats, leaving, time.
  void assignment_stored(GroupTurn& turn, const Storing& storing, bool ok);
  void finish_sync(GroupTurn& turn, kafka::ErrorCode error);
  static void reply_sync(GroupTurn& turn, Member& member, SyncReply reply);
  static void end_sync(GroupTurn& turn, Member& member, kafka::ErrorCode error);
  void synced(std::string_view member_id);
  void session_time(GroupTurn& turn);
  void sync_time(GroupTurn& turn);
  void store(GroupTurn& turn, GroupValue value, std::optional<Storing> storing);
  void find_wake();

  std::string id_;
  GroupState state_ = GroupState::kEmpty;
  std::int32_t generation_ = 0;
  std::string protocol_type_;
  std::optional<std::string> protocol_;
  std::optional<std::string> leader_;
  Members members_;
  std::map<std::string, std::string, std::less<>> statics_;  ///< instance id to member id
  std::map<std::string, std::optional<GroupTime>, std::less<>> pending_;  ///< ids handed out
  std::set<std::string, std::less<>> unsynced_;  ///< told of the generation, no sync yet
  std::map<StoreTicket, Storing> storing_;
  std::uint64_t last_number_ = 0;
  // Counted all the while, since ever so many members may join one after the other.
  std::size_t joined_ = 0;                                      ///< members whose join waits
  std::map<std::string, std::size_t, std::less<>> supporters_;  ///< of each protocol
  bool kept_ = false;

  // While PreparingRebalance.
  std::optional<GroupTime> join_deadline_;
  bool from_empty_ = false;  ///< more members are waited for, in steps of the delay
  bool more_came_ = false;
  std::chrono::milliseconds delay_{0};
  std::chrono::milliseconds delay_left_{0};

  std::optional<GroupTime> sync_deadline_;
  std::optional<GroupTime> wake_at_;
};

}  // namespace spool::broker
