// Requests for features that this broker does not have.

#include "broker/handlers/handlers.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::string_view kNoShareGroups = "this broker does not support share groups";

}  // namespace

/// Offered although it is refused: otherwise librdkafka silently looks for another coordinator.
void handle(const Context& context, const kafka::ShareGroupHeartbeatRequest&) {
  kafka::ShareGroupHeartbeatResponse out;
  out.error_code = ErrorCode::kUnsupportedVersion;
  out.error_message = kNoShareGroups;
  context.reply(out);
}

}  // namespace spool::broker
