#include "client/cluster/alter_configs.h"

#include <algorithm>

#include <fmt/format.h>

#include "client/cluster/denial.h"
#include "protocol/errors.h"
#include "protocol/messages/configs.h"

namespace spool::remote {

namespace {

constexpr std::int8_t kSet = 0;
constexpr std::int8_t kDelete = 1;

}  // namespace

Result<void> alter_topic_configs(AdminChannel& channel, const std::string& topic,
                                 const std::vector<std::pair<std::string, std::string>>& set,
                                 const std::vector<std::string>& erase, bool try_only) {
  kafka::IncrementalAlterConfigsRequest request;
  request.validate_only = try_only;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kafka::kTopicResource;
  resource.resource_name = topic;
  for (const auto& [name, value] : set)
    resource.configs.push_back({name, kSet, value});
  for (const std::string& name : erase)
    resource.configs.push_back({name, kDelete, std::nullopt});
  const auto check = [&](const kafka::IncrementalAlterConfigsResponse& reply) -> Result<void> {
    for (const auto& r : reply.responses) {
      if (r.error_code == kafka::ErrorCode::kNone) continue;
      if (r.error_code == kafka::ErrorCode::kUnknownTopicOrPartition)
        return fail(channel.options().missing_topic(topic));
      const std::string subject = fmt::format("topic '{}'", topic);
      return fail(denial_of(r.error_code, subject, {on_topic("ALTER_CONFIGS", topic)})
                      .value_or(kafka::error_of(r.error_code, subject,
                                                r.error_message.value_or(std::string_view()))));
    }
    return {};
  };
  TRY(channel.call<kafka::IncrementalAlterConfigsResponse>(request, check));
  return {};
}

}  // namespace spool::remote
