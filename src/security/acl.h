#pragma once
/// ACL bindings and filters. The enumerators have the values of Kafka's protocol.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace spool::security {

enum class ResourceType : std::int8_t {
  kUnknown,
  kAny,
  kTopic,
  kGroup,
  kCluster,
  kTransactionalId,
  kDelegationToken,
  kUser,
};
enum class PatternType : std::int8_t { kUnknown, kAny, kMatch, kLiteral, kPrefixed };
enum class Permission : std::int8_t { kUnknown, kAny, kDeny, kAllow };
enum class Operation : std::int8_t {
  kUnknown,
  kAny,
  kAll,
  kRead,
  kWrite,
  kCreate,
  kDelete,
  kAlter,
  kDescribe,
  kClusterAction,
  kDescribeConfigs,
  kAlterConfigs,
  kIdempotentWrite,
  kCreateTokens,
  kDescribeTokens,
  kTwoPhaseCommit,
};

/// Kafka's names, such as TRANSACTIONAL_ID; UNKNOWN for a value out of range.
[[nodiscard]] std::string_view name_of(ResourceType type);
[[nodiscard]] std::string_view name_of(PatternType pattern);
[[nodiscard]] std::string_view name_of(Permission permission);
[[nodiscard]] std::string_view name_of(Operation operation);

/// The name of the only resource of type kCluster.
inline constexpr std::string_view kClusterResource = "kafka-cluster";

struct Acl {
  ResourceType type = ResourceType::kUnknown;
  std::string name = {};  ///< a literal "*" matches all
  PatternType pattern = PatternType::kLiteral;
  std::string principal = {};  ///< such as "User:alice"; "User:*" matches all
  std::string host = "*";
  Operation operation = Operation::kUnknown;
  Permission permission = Permission::kAllow;

  auto operator<=>(const Acl&) const = default;
};

/// The default filter matches every ACL.
struct AclFilter {
  ResourceType type = ResourceType::kAny;
  std::optional<std::string> name = {};
  PatternType pattern = PatternType::kAny;
  std::optional<std::string> principal = {};
  std::optional<std::string> host = {};
  Operation operation = Operation::kAny;
  Permission permission = Permission::kAny;

  [[nodiscard]] bool matches(const Acl& acl) const;
};

/// Errc::kInvalid for what Kafka rejects with INVALID_REQUEST.
[[nodiscard]] Result<void> validate(const Acl& acl);
[[nodiscard]] Result<void> validate(const AclFilter& filter);

/// One spelling for each IP address: "[0:0:0:0:0:0:0:1]" gives "::1", and "::ffff:10.0.0.1" gives
/// "10.0.0.1". Other text is returned unchanged.
[[nodiscard]] std::string canonical_host(std::string_view host);

}  // namespace spool::security
