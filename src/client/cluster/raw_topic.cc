#include "client/cluster/raw_topic.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "kafka/messages/configs.h"
#include "kafka/messages/list_offsets.h"
#include "kafka/messages/producers.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

constexpr std::int64_t kPauseFirstMs = 20;
constexpr std::int64_t kPauseMaxMs = 500;
constexpr std::int32_t kIdTimeoutMs = 10'000;
/// A server that has just begun may not know all topics yet.
constexpr std::int64_t kGoneAfterMs = 3000;
/// DescribeConfigs: where a config that was set for the topic comes from.
constexpr std::int8_t kSetForTopic = 1;

}  // namespace

RawTopic::RawTopic(const ClientOptions& options, client::Connection::Options connecting,
                   std::string name)
    : options_(options), connecting_(std::move(connecting)), name_(std::move(name)) {}

Result<std::unique_ptr<RawTopic>> RawTopic::open(const ClientOptions& options, std::string name) {
  TRY_ASSIGN(auto connecting, own_connections(options, "topics are read as they are stored"));
  std::unique_ptr<RawTopic> topic(new RawTopic(options, std::move(connecting), std::move(name)));
  const auto server = topic->any_server();
  const auto looked = server ? with_retries(options, [&] { return topic->look(); })
                             : Result<void>(fail(server.error()));
  if (looked) return topic;
  if (looked.error().code != Errc::kUnreachable) return fail(looked.error());
  return fail(Errc::kUnreachable, fmt::format("cannot reach the cluster at '{}': {}",
                                              options.settings.servers, looked.error().message()));
}

std::vector<PartitionId> RawTopic::partitions() const {
  std::vector<PartitionId> out;
  for (const auto& [partition, leader] : leaders_)
    out.push_back(partition);
  return out;
}

/// One that answers: a server that was told of, or one of the settings.
Result<client::Connection*> RawTopic::any_server() {
  if (first_) return first_.get();
  auto opened = connect_any(options_.settings, connecting_);
  for (auto node = nodes_.begin(); !opened && node != nodes_.end(); ++node) {
    if (opened.error().code == Errc::kCancelled) break;
    opened = client::Connection::open(node->second.address, connecting_);
  }
  if (!opened) return fail(opened.error());
  first_ = std::move(*opened);
  return first_.get();
}

template <class Response, class Request>
Result<Response> RawTopic::call_any(const Request& request) {
  TRY_ASSIGN(client::Connection* const server, any_server());
  auto response = server->call<Response>(request);
  if (!response) first_.reset();
  return response;
}

/// Asks who leads the partitions.
Result<void> RawTopic::look() {
  kafka::MetadataRequest request;
  request.topics->push_back({Uuid(), name_});
  request.allow_auto_topic_creation = false;
  TRY_ASSIGN(const auto told, call_any<kafka::MetadataResponse>(request));
  return take(told);
}

Result<void> RawTopic::take(const kafka::MetadataResponse& told) {
  if (told.topics.size() != 1)
    return fail(Errc::kIo, "the broker's response is for the wrong topic");
  const auto& topic = told.topics.front();
  if (topic.error_code == ErrorCode::kUnknownTopicOrPartition) {
    if (!found_) return fail(Errc::kNotFound, fmt::format("topic '{}' does not exist", name_));
    if (trouble_since_ms_ >= 0 && steady_ms() - trouble_since_ms_ > kGoneAfterMs)
      return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", name_));
    return fail(Errc::kUnreachable, fmt::format("no broker has metadata for topic '{}'", name_));
  }
  if (topic.error_code != ErrorCode::kNone && !kafka::is_retriable(topic.error_code))
    return fail(kafka::error_of(topic.error_code, fmt::format("topic '{}'", name_)));
  if (topic.partitions.empty() ||
      (topic.error_code != ErrorCode::kNone && id_ && topic.topic_id == Uuid()))
    return fail(Errc::kUnreachable, fmt::format("topic '{}' has no partition leaders yet", name_));
  const std::optional<Uuid> id =
      topic.topic_id == Uuid() ? std::nullopt : std::optional(topic.topic_id);
  if (found_ && id != id_)
    return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted and created again", name_));
  id_ = id;
  for (const auto& broker : told.brokers) {
    Node& node = nodes_[broker.node_id];
    const net::Address address{std::string(broker.host), static_cast<std::uint16_t>(broker.port)};
    if (node.address.host != address.host || node.address.port != address.port)
      node.connection.reset();
    node.address = address;
  }
  for (const auto& p : topic.partitions)
    leaders_[PartitionId(p.partition_index)] = p.leader_id;
  known_ = found_ = true;
  return {};
}

Result<client::Connection*> RawTopic::leader(PartitionId partition) {
  if (!known_) TRY(look());
  const auto at = leaders_.find(partition);
  if (at == leaders_.end())
    return fail(Errc::kNotFound,
                fmt::format("topic '{}' has no partition {}", name_, partition.value()));
  const auto node = nodes_.find(at->second);
  if (node == nodes_.end())
    return fail(Errc::kUnreachable, fmt::format("{} has no leader", place(partition)));
  if (!node->second.connection) {
    TRY_ASSIGN(node->second.connection,
               client::Connection::open(node->second.address, connecting_));
  }
  return node->second.connection.get();
}

/// Damage on a leader's disk does not go by asking.
bool RawTopic::is_passing(ErrorCode code) {
  if (code == ErrorCode::kCorruptMessage) return false;
  return kafka::is_retriable(code) || code == ErrorCode::kUnknownTopicId ||
         code == ErrorCode::kInconsistentTopicId;
}

void RawTopic::drop_leader(PartitionId partition) {
  const auto at = leaders_.find(partition);
  if (at == leaders_.end()) return;
  if (const auto node = nodes_.find(at->second); node != nodes_.end())
    node->second.connection.reset();
}

Result<void> RawTopic::wait(std::int64_t ms) const {
  return back_off(ms, options_.give_up);
}

/// Before the next try.
Result<void> RawTopic::pause(const Error& why) {
  const std::int64_t now = steady_ms();
  if (trouble_since_ms_ < 0) {
    trouble_since_ms_ = now;
    pause_ms_ = kPauseFirstMs;
  }
  if (!told_ && now - trouble_since_ms_ > kTellAfterMs) {
    told_ = true;
    options_.tell_outage(fmt::format("{}, trying again", why.message()));
  }
  TRY(wait(pause_ms_));
  pause_ms_ = std::min(2 * pause_ms_, kPauseMaxMs);
  return {};
}

Result<void> RawTopic::look_again(const Error& why, std::int64_t patience_ms) {
  for (auto& [id, node] : nodes_)
    node.connection.reset();
  known_ = false;
  if (trouble_since_ms_ >= 0 && steady_ms() - trouble_since_ms_ > patience_ms)
    return fail(Errc::kUnreachable, why.message());
  return pause(why);
}

Result<std::int64_t> RawTopic::producer_id() {
  kafka::InitProducerIdRequest request;
  request.transactional_id.reset();
  request.transaction_timeout_ms = kIdTimeoutMs;
  for (;;) {
    TRY_ASSIGN(const auto told, call_any<kafka::InitProducerIdResponse>(request));
    if (told.error_code == ErrorCode::kNone) {
      note_alive();
      return told.producer_id;
    }
    const Error error = kafka::error_of(told.error_code, "cannot get a producer id");
    if (!is_passing(told.error_code)) return fail(error);
    TRY(look_again(error, kIdTimeoutMs));
  }
}

Result<ErrorCode> RawTopic::ask_leader(PartitionId partition, const Ask& ask) {
  for (;;) {
    const auto server = leader(partition);
    Result<ErrorCode> got = server ? ask(**server) : Result<ErrorCode>(fail(server.error()));
    if (got && !is_passing(*got)) {
      note_alive();
      return got;
    }
    drop_leader(partition);  // a late response must not be taken for that of the next request
    if (!got && got.error().code != Errc::kUnreachable) return got;
    known_ = false;
    TRY(pause(got ? kafka::error_of(*got, place(partition)) : got.error()));
  }
}

Result<void> RawTopic::ask_each(const std::function<Result<void>(client::Connection&)>& ask) {
  for (auto& entry : nodes_) {
    Node& node = entry.second;
    const auto once = [&]() -> Result<void> {
      if (!node.connection) {
        TRY_ASSIGN(node.connection, client::Connection::open(node.address, connecting_));
      }
      auto done = ask(*node.connection);
      if (!done) node.connection.reset();
      return done;
    };
    TRY(with_retries(options_, once));
  }
  return {};
}

Result<std::vector<std::pair<std::string, std::string>>> RawTopic::configs() {
  kafka::DescribeConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kafka::kTopicResource;
  resource.resource_name = name_;
  resource.configuration_keys.reset();
  const auto once = [&] { return call_any<kafka::DescribeConfigsResponse>(request); };
  TRY_ASSIGN(const auto told, with_retries(options_, once));
  std::vector<std::pair<std::string, std::string>> out;
  for (const auto& result : told.results) {
    if (result.error_code != ErrorCode::kNone)
      return fail(kafka::error_of(result.error_code, fmt::format("configs of topic '{}'", name_),
                                  result.error_message.value_or(std::string_view())));
    for (const auto& config : result.configs)
      if (config.config_source == kSetForTopic && config.value)
        out.emplace_back(config.name, *config.value);
  }
  return out;
}

/// By one request for each leader. What goes wrong is left out.
void RawTopic::list_together(const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted,
                             bool stable, std::map<TopicPartition, Offset>& out) {
  std::map<client::Connection*, std::vector<kafka::ListOffsetsRequest::Partition>> by_leader;
  for (const auto& [at, when] : wanted) {
    const auto server = leader(at.partition);
    if (!server) return;
    auto& row = by_leader[*server].emplace_back();
    row.partition_index = at.partition.value();
    row.timestamp = when;
  }
  for (auto& [server, rows] : by_leader) {
    kafka::ListOffsetsRequest request;
    request.replica_id = -1;
    request.isolation_level = stable ? 1 : 0;
    request.topics.push_back({name_, std::move(rows)});
    const auto told = server->call<kafka::ListOffsetsResponse>(request);
    if (!told)
      return drop_leader(PartitionId(request.topics.front().partitions.front().partition_index));
    for (const auto& topic : told->topics)
      for (const auto& p : topic.partitions)
        if (p.error_code == ErrorCode::kNone && p.offset >= 0)
          out[{name_, PartitionId(p.partition_index)}] = Offset(p.offset);
  }
}

Result<std::map<TopicPartition, Offset>> RawTopic::list_offsets(
    const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted, bool stable) {
  std::map<TopicPartition, Offset> out;
  if (wanted.size() > 1) list_together(wanted, stable, out);
  for (const auto& [at, when] : wanted) {
    if (out.contains(at)) continue;
    kafka::ListOffsetsRequest request;
    request.replica_id = -1;
    request.isolation_level = stable ? 1 : 0;
    kafka::ListOffsetsRequest::Partition row;
    row.partition_index = at.partition.value();
    row.timestamp = when;
    request.topics.push_back({name_, {row}});
    Offset found;
    TRY_ASSIGN(const ErrorCode code,
               ask_leader(at.partition, [&](client::Connection& leader) -> Result<ErrorCode> {
                 TRY_ASSIGN(const auto told, leader.call<kafka::ListOffsetsResponse>(request));
                 if (told.topics.size() != 1 || told.topics.front().partitions.size() != 1)
                   return fail(Errc::kIo, "the broker's response is for the wrong partition");
                 found = Offset(told.topics.front().partitions.front().offset);
                 return told.topics.front().partitions.front().error_code;
               }));
    if (code != ErrorCode::kNone) return fail(kafka::error_of(code, place(at.partition)));
    if (found < Offset(0)) {  // no record is that new
      TRY_ASSIGN(const auto end, list_offsets({{at, kAtEnd}}, stable));
      found = end.at(at);
    }
    out[at] = found;
  }
  return out;
}

}  // namespace spool::remote
