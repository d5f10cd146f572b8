#pragma once
/// The durable state of a group of the consumer protocol (KIP-848). Each part corresponds to one of
/// Kafka's record types in `__consumer_offsets`.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/uuid.h"

namespace spool {

/// Partitions by topic id. No topic has an empty set.
using PartitionsById = std::map<Uuid, std::set<std::int32_t>>;
using TopicNameSet = std::set<std::string, std::less<>>;

/// ConsumerGroupMemberMetadata.
struct ConsumerMemberMetadata {
  struct Classic {
    std::int32_t session_timeout_ms = 0;
    std::vector<std::pair<std::string, std::string>> protocols;  ///< name and subscription bytes
    bool operator==(const Classic&) const = default;
  };
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  TopicNameSet topics;
  std::string regex;  ///< empty: none
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor;
  std::optional<Classic> classic;  ///< set if the member uses the classic protocol
  bool operator==(const ConsumerMemberMetadata&) const = default;
};

/// The values are those of the record.
enum class ConsumerMemberState : std::uint8_t {
  kStable = 0,
  kUnrevoked = 1,   ///< must revoke partitions before it advances to the next epoch
  kUnreleased = 2,  ///< waits for partitions that other members still own
};

/// ConsumerGroupCurrentMemberAssignment.
struct ConsumerMemberAssignment {
  std::int32_t epoch = 0;  ///< -2: a static member that left and may return
  std::int32_t previous_epoch = 0;
  ConsumerMemberState state = ConsumerMemberState::kStable;
  PartitionsById assigned;
  PartitionsById revoking;
  bool operator==(const ConsumerMemberAssignment&) const = default;
};

struct ConsumerMemberValue {
  ConsumerMemberMetadata metadata;
  ConsumerMemberAssignment current;
  PartitionsById target;  ///< ConsumerGroupTargetAssignmentMember
  bool operator==(const ConsumerMemberValue&) const = default;
};

struct ConsumerGroupValue {
  std::int32_t epoch = 0;             ///< ConsumerGroupMetadata
  std::int32_t assignment_epoch = 0;  ///< ConsumerGroupTargetAssignmentMetadata
  std::map<std::string, ConsumerMemberValue, std::less<>> members;
  /// ConsumerGroupRegularExpression: the topics that each subscribed expression matches.
  std::map<std::string, TopicNameSet, std::less<>> regexes;
  bool operator==(const ConsumerGroupValue&) const = default;
};

}  // namespace spool
