#pragma once
/// What the group coordinator is told and what it answers: plain values that own their strings.
/// Time is milliseconds since any fixed moment, and must not go back.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "group/consumer_group_value.h"
#include "group/offset_records.h"
#include "protocol/errors.h"

namespace spool::broker {

using GroupTime = std::chrono::milliseconds;
/// The server's name for a request that is answered by a JoinReply or a SyncReply. No two requests
/// that wait have the same.
using GroupToken = std::uint64_t;
using StoreTicket = std::uint64_t;

/// Kafka's broker settings; the names there begin with `group.`.
struct GroupConfig {
  std::chrono::milliseconds min_session_timeout{6000};
  std::chrono::milliseconds max_session_timeout{1800000};
  std::chrono::milliseconds initial_rebalance_delay{0};  ///< Kafka's default is 3000
  std::size_t max_size = std::numeric_limits<std::int32_t>::max();
};

/// Kafka's `group.consumer.*` broker settings, with the overrides of one group applied.
struct ConsumerGroupConfig {
  std::chrono::milliseconds session_timeout{45000};
  std::chrono::milliseconds heartbeat_interval{5000};
  std::size_t max_size = std::numeric_limits<std::int32_t>::max();
  std::vector<std::string> assignors = {"uniform", "range"};  ///< the first is the default
  bool upgrade = true;    ///< migration policy: a classic group with members may be converted
  bool downgrade = true;  ///< migration policy: a group of only classic members is converted back
};

struct GroupTopic {
  Uuid id;
  std::int32_t partitions = 0;
  bool operator==(const GroupTopic&) const = default;
};

/// Lookups for consumer groups. They run on heartbeats, so changes need no notification, and they
/// must not block.
struct GroupLookups {
  std::function<std::optional<GroupTopic>(std::string_view name)> topic = [](std::string_view) {
    return std::optional<GroupTopic>();
  };
  std::function<ConsumerGroupConfig(std::string_view group_id)> config = [](std::string_view) {
    return ConsumerGroupConfig();
  };
};

/// Empty: no members, perhaps offsets. PreparingRebalance: members are awaited to join.
/// CompletingRebalance: the leader's assignment is awaited, then its storing. Stable: all have what
/// they need. Dead: what a group that is not there is called.
///
///   Empty --join--> PreparingRebalance --all joined, or time--> CompletingRebalance
///   PreparingRebalance --nobody left--> Empty
///   CompletingRebalance --assignment stored--> Stable
///   CompletingRebalance, Stable --join, leave, lapse, failed store--> PreparingRebalance
///
/// A consumer group is Empty, Stable, or Reconciling while a member differs from its target.
enum class GroupState : std::uint8_t {
  kEmpty,
  kPreparingRebalance,
  kCompletingRebalance,
  kStable,
  kReconciling,
  kDead
};
/// As DescribeGroups and ListGroups write it.
[[nodiscard]] std::string_view group_state_name(GroupState state);

struct GroupProtocol {
  std::string name;
  std::string metadata;
  bool operator==(const GroupProtocol&) const = default;
};

struct JoinEvent {
  GroupToken token = 0;
  std::string group_id;
  std::string member_id;                   ///< empty: none yet
  std::optional<std::string> instance_id;  ///< version 5 and later
  std::string client_id;
  std::string client_host;
  std::string protocol_type;
  std::vector<GroupProtocol> protocols;  ///< the most wanted first
  std::int32_t session_timeout_ms = 0;
  std::int32_t rebalance_timeout_ms = -1;  ///< below 0: the session timeout
  bool takes_member_id = false;            ///< knows MEMBER_ID_REQUIRED: version 4 and later
  bool skips_assignment = false;           ///< knows skip_assignment: version 9 and later
};

struct SyncEvent {
  struct Assignment {
    std::string member_id;
    std::string assignment;
  };
  GroupToken token = 0;
  std::string group_id;
  std::string member_id;
  std::optional<std::string> instance_id;
  std::int32_t generation = -1;
  std::optional<std::string> protocol_type;  ///< version 5 and later
  std::optional<std::string> protocol;       ///< version 5 and later
  std::vector<Assignment> assignments;       ///< of the leader
};

/// Who says something about a generation: a heartbeat, or a commit of offsets.
struct GroupCaller {
  std::string group_id;
  std::string member_id;
  std::optional<std::string> instance_id;
  std::int32_t generation = -1;
};

struct LeaveEvent {
  struct Member {
    std::string member_id;  ///< empty: whoever has the instance id
    std::optional<std::string> instance_id;
  };
  std::string group_id;
  std::vector<Member> members;
};

/// Until version 2 a client is told the error of its one member as that of the whole.
struct LeaveReply {
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    kafka::ErrorCode error = kafka::ErrorCode::kNone;
  };
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::vector<Member> members;
};

/// Answers a JoinEvent.
struct JoinReply {
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::string metadata;
  };
  GroupToken token = 0;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::int32_t generation = -1;
  std::optional<std::string> protocol_type;
  std::optional<std::string> protocol;  ///< none with an error; until version 6 that is written ""
  std::string leader;
  bool skip_assignment = false;
  std::string member_id;
  std::vector<Member> members;  ///< the leader is told all
};

/// Answers a SyncEvent.
struct SyncReply {
  GroupToken token = 0;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::optional<std::string> protocol_type;
  std::optional<std::string> protocol;
  std::string assignment;
};

/// Write `value` as the group's record, with the time of day as its state_time, then tell
/// Groups::stored(). Those of one group are written in the order in which they came. The same
/// batch deletes the records of a consumer group with this id.
struct StoreGroup {
  StoreTicket ticket = 0;
  std::string group_id;
  GroupValue value;
};

inline constexpr std::int32_t kLeaveEpoch = -1;
inline constexpr std::int32_t kStaticLeaveEpoch = -2;

/// ConsumerGroupHeartbeat. An absent field is unchanged since the last heartbeat.
struct ConsumerHeartbeatEvent {
  GroupToken token = 0;
  std::int16_t version = 1;  ///< in version 0 the coordinator generates the member id
  std::string group_id;
  std::string member_id;
  std::int32_t member_epoch = 0;
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<TopicNameSet> topics;
  std::optional<std::string> regex;  ///< the caller has checked its syntax
  std::optional<std::string> assignor;
  std::optional<PartitionsById> owned;
  /// Returns the topics that match and that this client may describe. Called during the event only,
  /// about once a second at most for each expression of a group.
  std::function<TopicNameSet(const std::string& regex)> resolve_regex;
};

struct ConsumerHeartbeatReply {
  GroupToken token = 0;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::optional<std::string> message;
  std::optional<std::string> member_id;
  std::int32_t member_epoch = 0;
  std::int32_t heartbeat_interval_ms = 0;
  std::optional<PartitionsById> assignment;
};

/// Atomically make `value` the stored state of the group, replacing a classic record if there is
/// one, then call Groups::stored(). Ordered with StoreGroup.
struct StoreConsumerGroup {
  StoreTicket ticket = 0;
  std::string group_id;
  std::shared_ptr<const ConsumerGroupValue> value;
};

using GroupAction =
    std::variant<JoinReply, SyncReply, StoreGroup, ConsumerHeartbeatReply, StoreConsumerGroup>;
using GroupActions = std::vector<GroupAction>;

/// As DescribeGroups tells it. Protocol, metadata and assignments are told of a Stable group only.
struct GroupDescription {
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::string client_id;
    std::string client_host;
    std::string metadata;
    std::string assignment;
  };
  GroupState state = GroupState::kDead;
  std::string protocol_type;
  std::string protocol;
  std::vector<Member> members;
  /// Set for a consumer group only, whose members are in ConsumerGroupDescription instead.
  std::optional<TopicNameSet> consumer_topics = {};
};

struct ConsumerGroupDescription {
  GroupState state = GroupState::kEmpty;
  std::string assignor;
  ConsumerGroupValue value;
  std::map<Uuid, std::string> topic_names;  ///< of the subscribed topics that exist
};

struct GroupListing {
  std::string group_id;
  std::string protocol_type;
  GroupState state = GroupState::kEmpty;
  std::string_view type = "classic";  ///< or "consumer"
};

}  // namespace spool::broker
