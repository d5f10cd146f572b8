// Requests for features that this broker does not have.

#include "broker/handlers/handlers.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::string_view kClassicOnly =
    "this broker supports only the classic group protocol; set group.protocol=classic";
constexpr std::string_view kNoShareGroups = "this broker does not support share groups";

}  // namespace

/// This and the next are offered although they are refused: where they are not, librdkafka looks
/// for another coordinator for ever, without a word to its user.
void handle(const Context& context, const kafka::ConsumerGroupHeartbeatRequest&) {
  kafka::ConsumerGroupHeartbeatResponse out;
  out.error_code = ErrorCode::kUnsupportedVersion;
  out.error_message = kClassicOnly;
  context.reply(out);
}

void handle(const Context& context, const kafka::ShareGroupHeartbeatRequest&) {
  kafka::ShareGroupHeartbeatResponse out;
  out.error_code = ErrorCode::kUnsupportedVersion;
  out.error_message = kNoShareGroups;
  context.reply(out);
}

}  // namespace spool::broker
