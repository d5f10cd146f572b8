#include "broker/security/access.h"

#include <initializer_list>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/printable.h"
#include "broker/security/security_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

std::string loggable_name(std::string_view name) {
  constexpr std::size_t kLoggedBytesMax = 256;
  return printable(name.substr(0, kLoggedBytesMax)) + (name.size() > kLoggedBytesMax ? "..." : "");
}

}  // namespace

bool has_right(const Context& context, Right needed, std::string_view name) {
  return !acls_apply(context) ||
         context.broker.security().authorize(context.identity->principal, context.identity->host,
                                             needed.operation, needed.type, name);
}

bool authorized(const Context& context, Right needed, std::string_view name) {
  if (has_right(context, needed, name)) return true;
  context.broker.security().count_denial();
  const auto line = context.broker.security().denial_log().admit(steady_ms(), [&] {
    return fmt::format("denied {} on {} '{}' to {} from {} ({})", name_of(needed.operation),
                       name_of(needed.type), loggable_name(name),
                       loggable_name(context.identity->principal), context.identity->host,
                       kafka::api_of(context.header.api_key).name);
  });
  if (line) context.broker.log(*line);
  return false;
}

ErrorCode denial(const Context& context, Right needed, std::string_view name, ErrorCode otherwise) {
  if (authorized(context, needed, name)) return otherwise;
  switch (needed.type) {
    case right::Type::kTopic:
      return ErrorCode::kTopicAuthorizationFailed;
    case right::Type::kGroup:
      return ErrorCode::kGroupAuthorizationFailed;
    case right::Type::kTransactionalId:
      return ErrorCode::kTransactionalIdAuthorizationFailed;
    default:
      return ErrorCode::kClusterAuthorizationFailed;
  }
}

bool authorized_to_create(const Context& context, std::string_view topic) {
  return has_right(context, right::kCreateInCluster) ||
         authorized(context, right::kCreateTopic, topic);
}

std::int32_t authorized_operations(const Context& context, security::ResourceType type,
                                   std::string_view name) {
  using O = security::Operation;
  const auto bits = [&](std::initializer_list<O> operations) {
    std::int32_t out = 0;
    for (const O operation : operations)
      if (has_right(context, {operation, type}, name)) out |= 1 << static_cast<int>(operation);
    return out;
  };
  if (!has_right(context, {O::kDescribe, type}, name)) return 0;
  const std::int32_t common = bits({O::kDescribe, O::kDescribeConfigs, O::kAlterConfigs});
  if (type == right::Type::kTopic)
    return common | bits({O::kRead, O::kWrite, O::kCreate, O::kDelete, O::kAlter});
  if (type == right::Type::kGroup) return common | bits({O::kRead, O::kDelete});
  return common | bits({O::kCreate, O::kAlter, O::kClusterAction, O::kIdempotentWrite});
}

TopicAccess access_topic(const Context& context, Right needed, std::string_view name) {
  if (!authorized(context, needed, name)) return {nullptr, ErrorCode::kTopicAuthorizationFailed};
  return {context.broker.topics().find(name)};
}

TopicAccess access_topic(const Context& context, Right needed, const Uuid& id) {
  TopicPtr topic = context.broker.topics().find(id);
  if (!topic) return {nullptr, ErrorCode::kUnknownTopicId};
  if (!authorized(context, needed, topic->info.name))
    return {nullptr, ErrorCode::kTopicAuthorizationFailed};
  return {std::move(topic)};
}

}  // namespace spool::broker
