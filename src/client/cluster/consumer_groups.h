#pragma once
/// Groups of the consumer protocol (KIP-848), which older versions of librdkafka cannot describe.

#include <optional>
#include <string>

#include "client/config/client_options.h"
#include "client/group_calls.h"

namespace spool::remote {

/// Asks the coordinator with the native client. nullopt if there is no such consumer group.
[[nodiscard]] Result<std::optional<client::ToldGroup>> describe_consumer_group(
    const ClientOptions& options, const std::string& group);

}  // namespace spool::remote
