#include "backend/kafka/foreign_group.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "backend/kafka/kafka_backend.h"
#include "base/shell_words.h"
#include "client/cluster/session.h"
#include "client/config/delivery.h"
#include "client/group_calls.h"
#include "client/rdkafka/admin.h"

namespace spool {
namespace {

constexpr std::int64_t kDescribeMembersMs = 3000;

using ClientIds = std::vector<std::string>;  ///< one for each member

Result<ClientIds> ask_for_members(remote::Session& session, const std::string& group) {
  TRY_ASSIGN(client::Connection* const coordinator, session.group_coordinator(group));
  TRY_ASSIGN(const auto groups, client::describe_groups(*coordinator, {group}));
  ClientIds out;
  for (const client::ToldGroup& described : groups)
    for (const client::ToldMember& member : described.members)
      out.push_back(member.client_id);
  return out;
}

/// Shares the consumer's connections, which saves a login at each start.
Result<ClientIds> members_by_native_client(KafkaBackend& backend, const std::string& group) {
  backend.limit_native(kDescribeMembersMs);
  TRY_ASSIGN(const auto session, backend.session());
  auto members = ask_for_members(*session, group);
  if (!members) session->disconnect();  // a late response must not answer the next request
  backend.limit_native(std::nullopt);
  return members;
}

Result<remote::GroupDescription> describe_by_librdkafka(const KafkaBackend& backend,
                                                        const std::string& group) {
  auto options = backend.best_effort_options(kDescribeMembersMs);
  options.overrides.push_back(remote::no_group());
  TRY_ASSIGN(const auto client,
             remote::Client::open(remote::Client::Role::kConsumer, std::move(options)));
  return remote::only_result(remote::Admin(*client).describe_groups({group}));
}

Result<ClientIds> members_by_librdkafka(const KafkaBackend& backend, const std::string& group) {
  TRY_ASSIGN(const auto described, describe_by_librdkafka(backend, group));
  ClientIds out;
  for (const remote::GroupMember& member : described.members)
    out.push_back(member.client_id);
  return out;
}

}  // namespace

Result<bool> has_successor(const KafkaBackend& backend, const std::string& group,
                           const std::string& instance, const std::string& own_member) {
  const auto described = describe_by_librdkafka(backend, group);
  if (!described && described.error().code == Errc::kNotFound) return false;
  TRY(described);
  return std::ranges::any_of(described->members, [&](const remote::GroupMember& member) {
    return member.instance_id == instance && member.id != own_member;
  });
}

bool warn_of_foreign_group(KafkaBackend& backend, const std::string& group) {
  const auto members = backend.capabilities().native() ? members_by_native_client(backend, group)
                                                       : members_by_librdkafka(backend, group);
  const std::string* const own_id = backend.options().settings.find("client.id");
  const auto is_ours = [&](const std::string& id) {
    return id.starts_with("spool") || (own_id != nullptr && id == *own_id);
  };
  if (!members || members->empty() || std::ranges::any_of(*members, is_ours)) return false;
  const std::string& id = members->front();
  backend.options().reporter.warning(
      fmt::format("group '{}' is in use by another application (client ID '{}'); joining "
                  "rebalances the group and may take records away from that application",
                  group, id),
      {"to look without joining, add --peek",
       "to share the application's work without this warning, add -X " +
           shell_word("client.id=" + id)});
  return true;
}

}  // namespace spool
