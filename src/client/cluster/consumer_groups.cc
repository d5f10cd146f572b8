#include "client/cluster/consumer_groups.h"

#include <cstdint>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "client/cluster/session.h"
#include "group/offset_records.h"
#include "protocol/messages/coordinator.h"
#include "protocol/messages/group_admin.h"
#include "protocol/messages/offsets.h"

namespace spool::remote {
namespace {

// The first versions that take many groups, and the last of OffsetFetch that names topics.
constexpr std::int16_t kFindManyCoordinators = 4;
constexpr std::int16_t kFetchManyGroups = 8;
constexpr std::int16_t kFetchOffsetsByName = 9;

using GroupsByCoordinator = std::map<std::int32_t, std::vector<std::string>>;

Result<GroupsByCoordinator> find_coordinators(Session& session, const std::set<std::string>& groups,
                                              std::vector<std::string>* forbidden = nullptr) {
  TRY_ASSIGN(client::Connection* const server, session.any_server());
  // Every broker with the consumer protocol takes many keys in one request.
  GroupsByCoordinator out;
  if (server->version_of(kafka::ApiKey::kFindCoordinator) < kFindManyCoordinators) return out;
  kafka::FindCoordinatorRequest request;
  request.coordinator_keys.assign(groups.begin(), groups.end());
  TRY_ASSIGN(const auto found, server->call<kafka::FindCoordinatorResponse>(request));
  for (const auto& c : found.coordinators) {
    if (c.error_code == kafka::ErrorCode::kGroupAuthorizationFailed) {
      if (forbidden != nullptr) forbidden->emplace_back(c.key);
      continue;
    }
    if (c.error_code != kafka::ErrorCode::kNone)
      return fail(kafka::error_of(c.error_code, fmt::format("group '{}'", c.key)));
    session.add_node(c.node_id, c.host, c.port);
    out[c.node_id].emplace_back(c.key);
  }
  return out;
}

Result<void> add_described(client::Connection& coordinator, const std::vector<std::string>& names,
                           std::vector<client::ToldGroup>& out) {
  const auto groups = client::describe_consumer_groups(coordinator, names);
  if (groups) out.insert(out.end(), groups->begin(), groups->end());
  if (groups) return {};
  if (groups.error().code == Errc::kConflict)  // NOT_COORDINATOR
    return fail(Errc::kUnreachable, groups.error().message());
  if (groups.error().code != Errc::kDenied) return fail(groups.error());
  // One denial fails the whole call.
  for (std::size_t i = 0; names.size() > 1 && i < names.size(); ++i)
    TRY(add_described(coordinator, {names[i]}, out));
  return {};
}

Result<void> add_fetched(client::Connection& coordinator, const std::vector<std::string>& names,
                         std::map<std::string, Result<FetchedGroup>>& out) {
  if (coordinator.version_of(kafka::ApiKey::kOffsetFetch) < kFetchManyGroups) return {};
  TRY_ASSIGN(const auto described, client::describe_groups(coordinator, names));
  kafka::OffsetFetchRequest request;
  for (const std::string& name : names)
    request.groups.push_back({name, std::nullopt, -1, std::nullopt});
  TRY(coordinator.send(request, kFetchOffsetsByName));
  TRY_ASSIGN(const auto reply, coordinator.receive<kafka::OffsetFetchResponse>());
  std::map<std::string_view, GroupRecord> records;
  for (const auto& group : reply.groups) {
    bool complete = group.error_code == kafka::ErrorCode::kNone;
    GroupRecord record;
    for (const auto& topic : group.topics)
      for (const auto& p : topic.partitions) {
        complete = complete && p.error_code == kafka::ErrorCode::kNone;
        if (p.committed_offset < 0) continue;
        OffsetValue& value =
            record.offsets[{std::string(topic.name), PartitionId(p.partition_index)}];
        value.offset = Offset(p.committed_offset);
        value.metadata = p.metadata.value_or("");
      }
    if (complete) records.emplace(group.group_id, std::move(record));
  }
  for (const client::ToldGroup& group : described)
    if (group.state != "Dead" && records.contains(group.name))
      out.emplace(group.name, FetchedGroup{group, std::move(records.at(group.name))});
  return {};
}

}  // namespace

Result<std::map<std::string, std::int32_t>> group_coordinators(
    Session& session, const std::set<std::string>& groups) {
  TRY_ASSIGN(const auto found, find_coordinators(session, groups));
  std::map<std::string, std::int32_t> out;
  for (const auto& [node, names] : found)
    for (const std::string& name : names)
      out[name] = node;
  return out;
}

std::map<std::string, Result<FetchedGroup>> fetch_groups(const ClientOptions& options,
                                                         const std::set<std::string>& groups) {
  std::map<std::string, Result<FetchedGroup>> out;
  const auto session = Session::create(options, options.reach_ms);
  if (!session) return out;
  std::vector<std::string> forbidden;
  for (const auto& [node, names] :
       find_coordinators(**session, groups, &forbidden).value_or(GroupsByCoordinator()))
    if (const auto coordinator = (*session)->broker(node))
      (void)add_fetched(**coordinator, names, out);
  for (const std::string& name : forbidden)
    out.emplace(name,
                fail(*denial_of(kafka::ErrorCode::kGroupAuthorizationFailed,
                                fmt::format("group '{}'", name), {on_group("DESCRIBE", name)})));
  return out;
}

Result<std::map<std::string, std::string>> list_consumer_groups(const ClientOptions& options) {
  TRY_ASSIGN(const auto session, Session::create(options, options.reach_ms));
  std::map<std::string, std::string> out;
  const auto ask = [&](client::Connection& coordinator) -> Result<void> {
    TRY_ASSIGN(const auto told,
               coordinator.call<kafka::ListGroupsResponse>(kafka::ListGroupsRequest{}));
    TRY(check_code(told.error_code, "cannot list groups", {on_cluster("DESCRIBE")}));
    for (const auto& group : told.groups)
      if (group.protocol_type.empty() || group.protocol_type == "consumer" ||
          group.protocol_type == "streams")
        out[std::string(group.group_id)] =
            group.group_state.empty() ? "Unknown" : group.group_state;
    return {};
  };
  TRY(session->ask_coordinators(kOffsetsTopic, ask));
  return out;
}

Result<std::vector<client::ToldGroup>> describe_consumer_groups(
    const ClientOptions& options, const std::set<std::string>& groups) {
  TRY_ASSIGN(const auto session, Session::create(options, options.reach_ms));
  return with_retries(options, [&]() -> Result<std::vector<client::ToldGroup>> {
    session->disconnect();
    TRY_ASSIGN(const auto coordinators, find_coordinators(*session, groups));
    std::vector<client::ToldGroup> out;
    for (const auto& [node, names] : coordinators) {
      TRY_ASSIGN(client::Connection* const coordinator, session->broker(node));
      TRY(add_described(*coordinator, names, out));
    }
    return out;
  });
}

}  // namespace spool::remote
