#pragma once
/// Groups of the consumer protocol (KIP-848), which older versions of librdkafka cannot describe.

#include <set>
#include <string>
#include <vector>

#include "client/config/client_options.h"
#include "client/group_calls.h"

namespace spool::remote {

/// Asks the coordinators with the native client. Leaves out other types of group, and those that
/// ACLs hide.
[[nodiscard]] Result<std::vector<client::ToldGroup>> describe_consumer_groups(
    const ClientOptions& options, const std::set<std::string>& groups);

}  // namespace spool::remote
