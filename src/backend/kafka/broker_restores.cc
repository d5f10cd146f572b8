#include "backend/kafka/broker_restores.h"

#include "backend/kafka/kafka_backend.h"
#include "backend/source_restores.h"
#include "client/cluster/session.h"
#include "protocol/extensions.h"
#include "protocol/messages/coordinator.h"

namespace spool {

Result<Restores> ask_restores(remote::Session& session, const std::string& topic) {
  TRY_ASSIGN(const client::Connection* const server, session.any_server());
  if (!server->offers_group_warnings()) return {};
  const kafka::FindCoordinatorRequest request{{}, kafka::kRestoresKey, {topic}};
  TRY_ASSIGN(const auto told, session.call_any<kafka::FindCoordinatorResponse>(request));
  std::string text;
  for (const auto& row : told.coordinators)
    text += row.error_message.value_or("");
  return parse_restores(text)[topic];
}

Result<RestoresByTopic> restores_of(Backend& source, const std::vector<TopicInfo>& topics) {
  if (Store* const store = source.store()) return read_restores(store->env(), topics);
  auto& cluster = dynamic_cast<KafkaBackend&>(source);
  RestoresByTopic out;
  for (const TopicInfo& topic : topics) {
    if (!topic.id || !cluster.capabilities().native()) continue;
    cluster.limit_native(std::nullopt, cluster.options().reach_ms);
    TRY_ASSIGN(const auto session, cluster.session());
    TRY_ASSIGN(out[topic.name], session->retry([&] { return ask_restores(*session, topic.name); }));
  }
  return out;
}

RestoresByTopic restores_after_reconnect(Backend& source, const std::vector<TopicInfo>& topics) {
  constexpr std::int64_t kLimitMs = 5000;
  auto* const cluster = dynamic_cast<KafkaBackend*>(&source);
  if (cluster == nullptr || !std::exchange(cluster->fetcher_reconnected, false) ||
      !cluster->capabilities().native())
    return {};
  // The backend's own session may still hold a connection to the broker that was stopped.
  const auto session = remote::Session::create(cluster->best_effort_options(kLimitMs), kLimitMs);
  if (!session) return {};
  RestoresByTopic out;
  for (const TopicInfo& topic : topics) {
    auto told = ask_restores(**session, topic.name);
    if (!told) break;
    out[topic.name] = std::move(*told);
  }
  return out;
}

}  // namespace spool
