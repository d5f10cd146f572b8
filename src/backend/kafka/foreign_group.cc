#include "backend/kafka/foreign_group.h"

#include <algorithm>
#include <type_traits>
#include <vector>

#include <fmt/format.h>

#include "backend/kafka/kafka_backend.h"
#include "backend/offset_ownership.h"
#include "base/shell_words.h"
#include "client/cluster/session.h"
#include "client/config/delivery.h"
#include "client/group_calls.h"
#include "client/rdkafka/admin.h"

namespace spool {
namespace {

constexpr std::int64_t kDescribeMembersMs = 3000;

using ClientIds = std::vector<std::string>;  ///< one for each member

/// Shares the consumer's connections, which saves a login at each start.
template <class Ask>
auto ask_group_coordinator(KafkaBackend& backend, const std::string& group, const Ask& ask)
    -> std::invoke_result_t<Ask, client::Connection&> {
  backend.limit_native(kDescribeMembersMs);
  TRY_ASSIGN(const auto session, backend.session());
  const auto coordinator = session->group_coordinator(group);
  auto answer = coordinator ? ask(**coordinator) : fail(coordinator.error());
  if (!answer) session->disconnect();  // a late response must not answer the next request
  backend.limit_native(std::nullopt);
  return answer;
}

Result<std::unique_ptr<remote::Client>> open_impatient_client(const KafkaBackend& backend) {
  auto options = backend.best_effort_options(kDescribeMembersMs);
  options.overrides.push_back(remote::no_group());
  return remote::Client::open(remote::Client::Role::kConsumer, std::move(options));
}

Result<remote::GroupDescription> describe_by_librdkafka(const KafkaBackend& backend,
                                                        const std::string& group) {
  TRY_ASSIGN(const auto client, open_impatient_client(backend));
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

std::vector<std::string> client_ids_in(KafkaBackend& backend, const std::string& group) {
  const auto ask = [&](client::Connection& server) {
    return client::member_client_ids(server, group);
  };
  const auto members = backend.capabilities().native() ? ask_group_coordinator(backend, group, ask)
                                                       : members_by_librdkafka(backend, group);
  return members.value_or(ClientIds());
}

Result<std::map<TopicPartition, OffsetValue>> offsets_before_join(KafkaBackend& backend,
                                                                  const std::string& group) {
  const auto ask = [&](client::Connection& server) { return client::fetch_offsets(server, group); };
  if (backend.capabilities().native()) return ask_group_coordinator(backend, group, ask);
  TRY_ASSIGN(const auto client, open_impatient_client(backend));
  TRY_ASSIGN(GroupRecord record,
             remote::only_result(remote::Admin(*client).group_offsets({group})));
  return std::move(record.offsets);
}

bool warn_of_foreign_group(const KafkaBackend& backend, const std::string& group,
                           const std::vector<std::string>& members) {
  const std::string* const own_id = backend.options().settings.find("client.id");
  const auto is_ours = [&](const std::string& id) {
    return is_spool_client(id) || (own_id != nullptr && id == *own_id);
  };
  if (members.empty() || std::ranges::any_of(members, is_ours)) return false;
  const std::string& id = members.front();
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
