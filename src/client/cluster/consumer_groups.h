#pragma once
/// What librdkafka cannot do for consumer groups: list them while a broker is away, ask for many
/// in one request, and in older versions describe those of the consumer protocol (KIP-848).

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/config/client_options.h"
#include "client/group_calls.h"

namespace spool::remote {

class Session;

/// Returns the node that coordinates each group, with one request. It leaves out forbidden groups,
/// and all groups before Kafka 3.0.
[[nodiscard]] Result<std::map<std::string, std::int32_t>> group_coordinators(
    Session& session, const std::set<std::string>& groups);

/// The consumer groups of either protocol, with their states.
[[nodiscard]] Result<std::map<std::string, std::string>> list_consumer_groups(
    const ClientOptions& options);

/// Asks the coordinators with the native client. Leaves out other types of group, and those that
/// ACLs hide.
[[nodiscard]] Result<std::vector<client::ToldGroup>> describe_consumer_groups(
    const ClientOptions& options, const std::set<std::string>& groups);

struct FetchedGroup {
  client::ToldGroup described;
  GroupRecord record;
};
/// Members and offsets, in three requests for each coordinator at most. A forbidden group has an
/// error. It tries once, and leaves out unknown groups, those that fail, and all before Kafka 3.0.
[[nodiscard]] std::map<std::string, Result<FetchedGroup>> fetch_groups(
    const ClientOptions& options, const std::set<std::string>& groups);

}  // namespace spool::remote
