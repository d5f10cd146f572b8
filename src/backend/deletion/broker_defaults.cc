#include "backend/deletion/broker_defaults.h"

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "backend/directory/server_options.h"
#include "backend/kafka/kafka_backend.h"
#include "base/text_file.h"
#include "client/broker_config_requests.h"
#include "client/cluster/admin_channel.h"
#include "protocol/errors.h"
#include "protocol/messages/configs.h"
#include "store/upkeep.h"

namespace spool {
namespace {

Result<std::optional<std::string>> ask_broker_config(std::string_view name, const auto& call) {
  TRY_ASSIGN(const auto reply, ask_broker_configs({name}, call));
  for (const auto& result : reply.results)
    for (const auto& config : result.configs)
      if (config.name == name && config.value) return std::string(*config.value);
  return std::nullopt;
}

Result<std::optional<TopicConfig>> ask_defaults(const std::string& topic, const auto& call) {
  constexpr std::int8_t kSetOnTopic = 1;
  kafka::DescribeConfigsRequest request;
  request.include_synonyms = true;
  request.resources.push_back({kafka::kTopicResource, topic, std::nullopt});
  TRY_ASSIGN(const auto reply, call(request, kafka::DescribeConfigsResponse()));
  TopicConfig out;
  for (const auto& result : reply.results) {
    if (result.error_code != kafka::ErrorCode::kNone)
      return fail(kafka::local_errc_of(result.error_code),
                  std::string(kafka::error_text(result.error_code)));
    for (const auto& config : result.configs) {
      const TopicConfigDef* const def = find_topic_config(config.name);
      if (def == nullptr) continue;
      if (config.config_source != kSetOnTopic && config.value) out.keep(config.name, *config.value);
      // Synonyms come in order of precedence.
      for (const auto& synonym : config.synonyms)
        if (!out.is_set(config.name) && synonym.source != kSetOnTopic && synonym.value &&
            (synonym.name == def->broker_name || synonym.name == def->name))
          out.keep(config.name, *synonym.value);
    }
  }
  if (out.is_set("retention.ms")) return out;

  // The synonyms omit the other units.
  TRY_ASSIGN(const auto brokers,
             ask_broker_configs({"log.retention.minutes", "log.retention.hours"}, call));
  out.keep("retention.ms",
           std::to_string(coarse_retention_ms(brokers).value_or(kKafkaRetentionMs)));
  return out;
}

/// Gives `ask` a `call` to the backend's broker; nullopt for a directory without one.
template <class T>
Result<std::optional<T>> ask_broker(Backend& backend, bool best_effort, const auto& ask) {
  constexpr std::int64_t kBestEffortMs = 3000;
  if (const Store* const store = backend.store()) {
    TRY_ASSIGN(const auto broker,
               client::connect_local(store->env().fs, store->root(), server_options()));
    if (!broker) return std::nullopt;
    return ask([&](const auto& request, auto response) {
      return broker->call<decltype(response)>(request);
    });
  }
  auto& cluster = dynamic_cast<KafkaBackend&>(backend);
  TRY(cluster.require_native("reading the broker's defaults"));
  const auto options = best_effort ? cluster.best_effort_options(kBestEffortMs) : cluster.options();
  TRY_ASSIGN(auto channel, remote::AdminChannel::to_cluster(options, options.reach_ms));
  return ask([&](const auto& request, auto response) {
    return channel.call<decltype(response)>(request, [](const auto&) { return Result<void>(); });
  });
}

}  // namespace

Result<std::optional<TopicConfig>> broker_topic_defaults(Backend& backend,
                                                         const std::string& topic) {
  return ask_broker<TopicConfig>(backend, /*best_effort=*/false,
                                 [&](const auto& call) { return ask_defaults(topic, call); });
}

std::optional<TopicConfig> new_topic_defaults(Backend& backend) {
  const auto ask = [](const auto& call) {
    return ask_new_topic_defaults(call, /*with_built_in=*/true);
  };
  return ask_broker<TopicConfig>(backend, /*best_effort=*/true, ask).value_or(std::nullopt);
}

std::optional<std::string> broker_config(Backend& backend, std::string_view name) {
  const auto ask = [&](const auto& call) { return ask_broker_config(name, call); };
  return ask_broker<std::string>(backend, /*best_effort=*/true, ask).value_or(std::nullopt);
}

void PartitionDefault::note_created(Backend& backend, const std::string& topic) {
  if (!reporter_.shows(Level::kEvent)) return;
  if (std::int32_t n = 0; !count_)
    count_ = number(broker_config(backend, "num.partitions").value_or(""), n) ? n : 1;
  if (*count_ == 1) return;
  // Not advice, which a job would drop if it creates the topic in a run without records.
  reporter_.event(
      fmt::format(
          "topic '{}' was created with 1 partition, although the broker has num.partitions={}",
          topic, *count_),
      {option_.empty()
           ? "to choose the count, create the topic first"
           : fmt::format("to choose the count of a new topic, give {} {}", option_, *count_)});
}

Result<std::optional<EffectiveConfigs>> served_configs(Backend& backend, const std::string& topic) {
  const Store* const store = backend.store();
  if (store == nullptr) return std::nullopt;
  TRY_ASSIGN(const auto broker,
             client::connect_local(store->env().fs, store->root(), server_options()));
  if (!broker) return std::nullopt;
  kafka::DescribeConfigsRequest request;
  request.resources.push_back({kafka::kTopicResource, topic, std::nullopt});
  TRY_ASSIGN(const auto reply, broker->call<kafka::DescribeConfigsResponse>(request));
  EffectiveConfigs out;
  for (const auto& result : reply.results) {
    if (result.error_code != kafka::ErrorCode::kNone)
      return fail(kafka::error_of(result.error_code, "topic '" + topic + "'"));
    for (const auto& config : result.configs)
      out[std::string(config.name)] = {std::string(config.value.value_or("")),
                                       config_source_name(config.config_source)};
  }
  return std::optional(std::move(out));
}

bool may_be_compacted(Backend& backend, const TopicInfo& topic) {
  if (backend.store() != nullptr) return !topic.dense;
  return dynamic_cast<KafkaBackend&>(backend).may_compact(topic.name);
}

}  // namespace spool
