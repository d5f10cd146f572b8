#include "client/cluster/raw_topic.h"

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/list_offsets.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

/// DescribeConfigs: where a config that was set for the topic comes from.
constexpr std::int8_t kSetForTopic = 1;

}  // namespace

Result<ErrorCode> RawTopic::ask_leader(PartitionId partition, const Ask& ask) {
  return session_->retry([&]() -> Result<ErrorCode> {
    TRY_ASSIGN(client::Connection* const leader, session_->leader({name_, partition}));
    TRY_ASSIGN(const ErrorCode code, ask(*leader));
    if (is_passing(code)) TRY(check_code(code, place(partition)));
    return code;
  });
}

Result<std::vector<Result<Properties>>> topic_configs(Session& session,
                                                      const std::vector<std::string>& names,
                                                      bool defaults) {
  kafka::DescribeConfigsRequest request;
  for (const std::string& name : names)
    request.resources.push_back({kafka::kTopicResource, name, std::nullopt});
  const auto once = [&] { return session.call_any<kafka::DescribeConfigsResponse>(request); };
  TRY_ASSIGN(const auto told, with_retries(session.options(), once));
  std::map<std::string, Result<Properties>> by_name;
  for (const auto& result : told.results) {
    const std::string name(result.resource_name);
    const std::string subject = fmt::format("configs of topic '{}'", name);
    Result<Properties>& configs = by_name[name];
    for (const auto& config : result.configs)
      if ((defaults || config.config_source == kSetForTopic) && config.value)
        configs->emplace_back(config.name, *config.value);
    if (result.error_code != ErrorCode::kNone)
      configs = fail(denial_of(result.error_code, subject, {on_topic("DESCRIBE_CONFIGS", name)})
                         .value_or(kafka::error_of(result.error_code, subject,
                                                   result.error_message.value_or(""))));
  }
  std::vector<Result<Properties>> out;
  for (const std::string& name : names)
    out.push_back(by_name[name]);
  return out;
}

Result<std::vector<std::pair<std::string, std::string>>> RawTopic::configs(bool defaults) {
  TRY_ASSIGN(auto each, topic_configs(*session_, {name_}, defaults));
  return std::move(each.front());
}

Result<std::optional<Offset>> RawTopic::end_of_epoch(PartitionId partition, Epoch epoch) {
  kafka::OffsetForLeaderEpochRequest request;
  request.topics.push_back({name_, {{partition.value(), -1, epoch.value()}}});
  std::optional<Offset> out;
  const auto asked = ask_leader(partition, [&](client::Connection& leader) -> Result<ErrorCode> {
    if (leader.version_of(kafka::ApiKey::kOffsetForLeaderEpoch) < 0) return ErrorCode::kNone;
    TRY_ASSIGN(const auto told, leader.call<kafka::OffsetForLeaderEpochResponse>(request));
    if (told.topics.size() != 1 || told.topics.front().partitions.size() != 1)
      return fail(Errc::kIo, "the broker's response is for the wrong partition");
    const auto& row = told.topics.front().partitions.front();
    if (row.error_code == ErrorCode::kNone && row.end_offset >= 0) out = Offset(row.end_offset);
    return row.error_code;
  });
  TRY(asked);
  return out;
}

}  // namespace spool::remote
