#pragma once
/// Names the ACL that a denied request lacks. A broker's error gives only the type of resource.

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/errors.h"

namespace spool::remote {

struct Permission {
  kafka::ErrorCode denial;  ///< the response without it
  std::string text;         ///< "WRITE on topic 'orders'"
};
/// What one request needs; at most one for each type of resource.
using Permissions = std::vector<Permission>;

[[nodiscard]] inline Permission on_topics(std::string_view operation,
                                          const std::set<std::string>& topics) {
  return {kafka::ErrorCode::kTopicAuthorizationFailed,
          fmt::format("{} on topic{} '{}'", operation, topics.size() == 1 ? "" : "s",
                      fmt::join(topics, "', '"))};
}
[[nodiscard]] inline Permission on_topic(std::string_view operation, std::string_view topic) {
  return on_topics(operation, {std::string(topic)});
}
[[nodiscard]] inline Permission on_group(std::string_view operation, std::string_view group) {
  return {kafka::ErrorCode::kGroupAuthorizationFailed,
          fmt::format("{} on group '{}'", operation, group)};
}
[[nodiscard]] inline Permission on_transactional_id(std::string_view operation,
                                                    std::string_view id) {
  return {kafka::ErrorCode::kTransactionalIdAuthorizationFailed,
          fmt::format("{} on transactional id '{}'", operation, id)};
}
[[nodiscard]] inline Permission on_cluster(std::string_view operation) {
  return {kafka::ErrorCode::kClusterAuthorizationFailed,
          fmt::format("{} on the cluster", operation)};
}

/// The error for `code`, if it denies one of `needs`.
[[nodiscard]] inline std::optional<Error> denial_of(kafka::ErrorCode code, std::string_view subject,
                                                    const Permissions& needs) {
  for (const Permission& need : needs)
    if (need.denial == code)
      return kafka::error_of(code, subject, "not authorized: this needs " + need.text);
  return std::nullopt;
}

}  // namespace spool::remote
