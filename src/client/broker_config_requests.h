#pragma once
/// Asks a broker for its own configs, over any connection. `call(request, response)` must return a
/// response of that type, which is valid until the next call.

#include <optional>
#include <string>
#include <vector>

#include "base/text_file.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/metadata.h"
#include "store/topic_config.h"
#include "store/upkeep.h"

namespace spool {

/// log.retention.minutes or log.retention.hours in a broker's own configs, in milliseconds.
inline std::optional<std::int64_t> coarse_retention_ms(
    const kafka::DescribeConfigsResponse& reply) {
  for (const auto& [name, unit_ms] : {std::pair("log.retention.minutes", std::int64_t{60'000}),
                                      std::pair("log.retention.hours", std::int64_t{3'600'000})})
    for (const auto& result : reply.results)
      for (const auto& config : result.configs)
        if (std::int32_t n = 0; config.name == name && config.value && number(*config.value, n))
          return n < 0 ? -1 : n * unit_ms;
  return std::nullopt;
}

Result<kafka::DescribeConfigsResponse> ask_broker_configs(
    const std::vector<std::string_view>& names, const auto& call) {
  // A broker describes only itself, so all ids are asked for.
  TRY_ASSIGN(const auto metadata, call(kafka::MetadataRequest(), kafka::MetadataResponse()));
  std::vector<std::string> ids;
  for (const auto& broker : metadata.brokers)
    ids.push_back(std::to_string(broker.node_id));
  kafka::DescribeConfigsRequest request;
  for (const std::string& id : ids)
    request.resources.push_back({kafka::kBrokerResource, id, names});
  return call(request, kafka::DescribeConfigsResponse());
}

/// Returns the configs that the broker gives a topic which sets none, always with retention.ms.
/// `with_built_in` adds those that are not configured on the broker either.
Result<std::optional<TopicConfig>> ask_new_topic_defaults(const auto& call, bool with_built_in) {
  constexpr std::int8_t kBuiltIn = 5;
  std::vector<std::string_view> names{"log.retention.minutes", "log.retention.hours"};
  for (const TopicConfigDef& def : topic_config_defs())
    if (!def.broker_name.empty()) names.push_back(def.broker_name);
  TRY_ASSIGN(const auto reply, ask_broker_configs(names, call));
  TopicConfig out;
  for (const auto& result : reply.results)
    for (const auto& config : result.configs)
      for (const TopicConfigDef& def : topic_config_defs())
        if (def.broker_name == config.name && config.value &&
            (with_built_in || config.config_source != kBuiltIn))
          out.keep(def.name, *config.value);
  if (!out.is_set("retention.ms"))
    out.keep("retention.ms",
             std::to_string(coarse_retention_ms(reply).value_or(kKafkaRetentionMs)));
  return out;
}

}  // namespace spool
