#include "client/cluster/raw_topic.h"

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "kafka/messages/configs.h"
#include "kafka/messages/list_offsets.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

/// DescribeConfigs: where a config that was set for the topic comes from.
constexpr std::int8_t kSetForTopic = 1;

}  // namespace

Result<std::unique_ptr<RawTopic>> RawTopic::open(const ClientOptions& options, std::string name) {
  TRY_ASSIGN(auto session, Session::open(options));
  TRY(session->find_topic(name));
  return std::make_unique<RawTopic>(std::move(session), std::move(name));
}

std::vector<PartitionId> RawTopic::partitions() const {
  std::vector<PartitionId> out;
  for (const auto& [partition, leader] : session_->topic(name_).leaders)
    out.push_back(partition);
  return out;
}

Result<void> RawTopic::wait(std::int64_t ms) const {
  return back_off(ms, session_->options().give_up);
}

Result<ErrorCode> RawTopic::ask_leader(PartitionId partition, const Ask& ask) {
  return session_->retry([&]() -> Result<ErrorCode> {
    TRY_ASSIGN(client::Connection* const leader, session_->leader({name_, partition}));
    TRY_ASSIGN(const ErrorCode code, ask(*leader));
    if (is_passing(code)) TRY(check_code(code, place(partition)));
    return code;
  });
}

Result<std::vector<std::pair<std::string, std::string>>> RawTopic::configs(bool defaults) {
  kafka::DescribeConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kafka::kTopicResource;
  resource.resource_name = name_;
  resource.configuration_keys.reset();
  const auto once = [&] { return session_->call_any<kafka::DescribeConfigsResponse>(request); };
  TRY_ASSIGN(const auto told, with_retries(session_->options(), once));
  std::vector<std::pair<std::string, std::string>> out;
  for (const auto& result : told.results) {
    if (result.error_code != ErrorCode::kNone)
      return fail(kafka::error_of(result.error_code, fmt::format("configs of topic '{}'", name_),
                                  result.error_message.value_or(std::string_view())));
    for (const auto& config : result.configs)
      if ((defaults || config.config_source == kSetForTopic) && config.value)
        out.emplace_back(config.name, *config.value);
  }
  return out;
}

Result<std::map<TopicPartition, Offset>> RawTopic::list_offsets(
    const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted, bool stable,
    std::map<TopicPartition, Epoch>* epochs) {
  std::map<TopicPartition, Offset> out;
  // One request for each leader, with the partitions that have no answer yet.
  const auto ask = [&]() -> Result<void> {
    std::map<std::int32_t, std::pair<client::Connection*, kafka::ListOffsetsRequest>> by_leader;
    for (const auto& [at, when] : wanted) {
      if (out.contains(at)) continue;
      TRY_ASSIGN(client::Connection* const leader, session_->leader(at));
      auto& [connection, request] = by_leader[session_->topic(name_).leaders.at(at.partition)];
      connection = leader;
      request.replica_id = -1;
      request.isolation_level = stable ? 1 : 0;
      if (request.topics.empty()) request.topics.push_back({name_, {}});
      request.topics.front().partitions.push_back({at.partition.value(), -1, when});
    }
    for (const auto& [node, asked] : by_leader)
      TRY(asked.first->send(asked.second));
    for (const auto& [node, asked] : by_leader) {
      TRY_ASSIGN(const auto told, asked.first->receive<kafka::ListOffsetsResponse>());
      for (const auto& topic : told.topics)
        for (const auto& p : topic.partitions) {
          const TopicPartition at{name_, PartitionId(p.partition_index)};
          TRY(check_code(p.error_code, name_of(at)));
          out[at] = Offset(p.offset);
          if (epochs != nullptr) (*epochs)[at] = Epoch(p.leader_epoch);
        }
    }
    return {};
  };
  TRY(session_->retry(ask));
  std::vector<std::pair<TopicPartition, std::int64_t>> newer;  // than any record
  for (const auto& [at, when] : wanted) {
    if (!out.contains(at) || (when == kAtEnd && out.at(at) < Offset(0)))
      return fail(Errc::kIo, "the broker's response has no offset for " + name_of(at));
    if (out.at(at) < Offset(0)) newer.emplace_back(at, kAtEnd);
  }
  if (newer.empty()) return out;
  TRY_ASSIGN(auto ends, list_offsets(newer, stable));
  ends.merge(out);
  return ends;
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
