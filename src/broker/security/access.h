#pragma once
/// ACL checks for the client of a request. All functions are thread-safe.

#include <cstdint>
#include <string_view>

#include "broker/context.h"
#include "broker/security/security_service.h"
#include "protocol/errors.h"
#include "security/acl.h"

namespace spool::broker {

struct Right {
  security::Operation operation;
  security::ResourceType type;
};

namespace right {
using Op = security::Operation;
using Type = security::ResourceType;
inline constexpr Right kReadTopic{Op::kRead, Type::kTopic};
inline constexpr Right kWriteTopic{Op::kWrite, Type::kTopic};
inline constexpr Right kCreateTopic{Op::kCreate, Type::kTopic};
inline constexpr Right kDeleteTopic{Op::kDelete, Type::kTopic};
inline constexpr Right kAlterTopic{Op::kAlter, Type::kTopic};
inline constexpr Right kDescribeTopic{Op::kDescribe, Type::kTopic};
inline constexpr Right kDescribeTopicConfigs{Op::kDescribeConfigs, Type::kTopic};
inline constexpr Right kReadGroup{Op::kRead, Type::kGroup};
inline constexpr Right kDeleteGroup{Op::kDelete, Type::kGroup};
inline constexpr Right kDescribeGroup{Op::kDescribe, Type::kGroup};
inline constexpr Right kWriteTxn{Op::kWrite, Type::kTransactionalId};
inline constexpr Right kDescribeTxn{Op::kDescribe, Type::kTransactionalId};
inline constexpr Right kCreateInCluster{Op::kCreate, Type::kCluster};
inline constexpr Right kDeleteInCluster{Op::kDelete, Type::kCluster};
inline constexpr Right kAlterCluster{Op::kAlter, Type::kCluster};
inline constexpr Right kDescribeCluster{Op::kDescribe, Type::kCluster};
inline constexpr Right kAlterClusterConfigs{Op::kAlterConfigs, Type::kCluster};
inline constexpr Right kDescribeClusterConfigs{Op::kDescribeConfigs, Type::kCluster};
inline constexpr Right kClusterAction{Op::kClusterAction, Type::kCluster};
inline constexpr Right kIdempotentWrite{Op::kIdempotentWrite, Type::kCluster};
}  // namespace right

inline constexpr std::string_view kDeniedMessage = "authorization failed";

/// False without an authorizer and on spool.sock; every check below then passes.
[[nodiscard]] inline bool acls_apply(const Context& context) {
  return context.broker.security().enforces_acls() && !context.identity->trusted;
}

/// Neither logs nor counts: for filtering a listing, and for a right that has an alternative.
[[nodiscard]] bool has_right(const Context& context, Right needed,
                             std::string_view name = security::kClusterResource);
/// Like has_right(), but logs and counts a denial.
[[nodiscard]] bool authorized(const Context& context, Right needed,
                              std::string_view name = security::kClusterResource);
/// The authorization error of the resource type unless authorized(); else `otherwise`.
[[nodiscard]] kafka::ErrorCode denial(const Context& context, Right needed,
                                      std::string_view name = security::kClusterResource,
                                      kafka::ErrorCode otherwise = kafka::ErrorCode::kNone);
[[nodiscard]] bool authorized_to_create(const Context& context, std::string_view topic);

/// The bit field of KIP-430 for a topic, a group or the cluster.
[[nodiscard]] std::int32_t authorized_operations(
    const Context& context, security::ResourceType type,
    std::string_view name = security::kClusterResource);

/// A topic as one client may see it.
struct TopicAccess {
  TopicPtr topic = {};  ///< null if it is unknown or denied
  /// The error for the topic if it is null, and for any partition that is not found.
  kafka::ErrorCode missing = kafka::ErrorCode::kUnknownTopicOrPartition;

  [[nodiscard]] bool denied() const {
    return missing == kafka::ErrorCode::kTopicAuthorizationFailed;
  }
  [[nodiscard]] std::shared_ptr<Partition> partition(std::int32_t number) const {
    return topic ? topic->partition(number) : nullptr;
  }
};
/// A denied name gives the same result whether or not the topic exists.
[[nodiscard]] TopicAccess access_topic(const Context& context, Right needed, std::string_view name);
[[nodiscard]] TopicAccess access_topic(const Context& context, Right needed, const Uuid& id);

}  // namespace spool::broker
