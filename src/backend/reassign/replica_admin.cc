#include "backend/reassign/replica_admin.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "backend/directory/server_options.h"
#include "backend/kafka/kafka_backend.h"
#include "base/text_file.h"
#include "client/cluster/admin_channel.h"
#include "client/cluster/denial.h"
#include "protocol/errors.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/replicas.h"
#include "replication/quorum/vote_file.h"
#include "store/store.h"

namespace spool::reassign {
namespace {

using kafka::ErrorCode;

/// Few enough for a controller to commit well within the request timeout.
constexpr std::size_t kPartitionsPerRequest = 200;
constexpr std::int8_t kSourceTopic = 1;
constexpr std::string_view kMinIsr = "min.insync.replicas";

/// A throttle config has a leader side and a follower side.
using Sides = std::array<std::string_view, 2>;
constexpr Sides kThrottledReplicas{"leader.replication.throttled.replicas",
                                   "follower.replication.throttled.replicas"};
constexpr Sides kThrottledRate{"leader.replication.throttled.rate",
                               "follower.replication.throttled.rate"};

Result<void> check_code(ErrorCode code, std::string_view subject, std::string_view message = {},
                        const remote::Permissions& needs = {remote::on_cluster("ALTER")}) {
  if (code == ErrorCode::kNone) return {};
  if (auto denial = remote::denial_of(code, subject, needs)) return fail(std::move(*denial));
  Error error = kafka::error_of(code, subject, message);
  if (error.code == Errc::kTimeout) error.code = Errc::kUnreachable;
  return fail(std::move(error));
}

Result<void> check_part(const auto& part, std::string_view subject,
                        const remote::Permissions& needs = {remote::on_cluster("ALTER")}) {
  return check_code(part.error_code, subject, part.error_message.value_or(""), needs);
}

std::vector<Assignment> in_requests(const Assignment& all) {
  std::vector<Assignment> out;
  for (const auto& entry : all) {
    if (out.empty() || out.back().size() == kPartitionsPerRequest) out.emplace_back();
    out.back().insert(entry);
  }
  return out;
}

Result<void> collect_refusals(const kafka::AlterPartitionReassignmentsResponse& reply,
                              ReplicaAdmin::Refusals& out) {
  TRY(check_part(reply, "cannot reassign partitions"));
  for (const auto& topic : reply.responses)
    for (const auto& p : topic.partitions) {
      const TopicPartition at{std::string(topic.name), PartitionId(p.partition_index)};
      out.erase(at);
      auto done = check_part(p, label(at));
      if (done || p.error_code == ErrorCode::kNoReassignmentInProgress) continue;
      if (done.error().code == Errc::kUnreachable) return done;
      out.emplace(at, done.error());
    }
  return {};
}

class BrokerReplicaAdmin final : public ReplicaAdmin {
 public:
  explicit BrokerReplicaAdmin(remote::AdminChannel channel) : channel_(std::move(channel)) {}

  Result<ClusterState> state() override {
    // In this order, a reassignment that ends in between is still seen as moving. Metadata alone
    // would show its old and new replicas together.
    TRY_ASSIGN(ClusterState out, reassignments());
    kafka::MetadataRequest request;
    request.topics.reset();
    const auto check = [](const kafka::MetadataResponse& r) -> Result<void> {
      if (r.brokers.empty()) return fail(Errc::kUnreachable, "the cluster has no live nodes");
      return {};
    };
    TRY_ASSIGN(const auto reply, channel_.call<kafka::MetadataResponse>(request, check));
    for (const auto& broker : reply.brokers)
      out.racks[broker.node_id] = broker.rack.value_or("");
    for (const auto& topic : reply.topics)
      for (const auto& p : topic.partitions) {
        auto& to =
            out.partitions[{std::string(topic.name.value_or("")), PartitionId(p.partition_index)}];
        if (!to.moving) to.replicas = to.target = p.replica_nodes;
        to.in_sync = p.isr_nodes;
        to.leader = p.leader_id;
      }
    std::erase_if(out.partitions, [](const auto& entry) {
      return entry.second.replicas.empty() || entry.second.target.empty();
    });
    return out;
  }

  Result<std::map<std::string, ReplicationConfig>> configs(const Topics& topics) override {
    std::map<std::string, ReplicationConfig> out;
    if (topics.empty()) return out;
    kafka::DescribeConfigsRequest request;
    for (const std::string& topic : topics)
      request.resources.push_back(
          {kafka::kTopicResource, topic, std::vector{kMinIsr, kThrottledReplicas[0]}});
    const auto check = [](const kafka::DescribeConfigsResponse& r) -> Result<void> {
      for (const auto& result : r.results)
        if (result.error_code != ErrorCode::kTopicAuthorizationFailed &&
            result.error_code != ErrorCode::kUnknownTopicOrPartition)
          TRY(check_part(result, fmt::format("topic '{}'", result.resource_name)));
      return {};
    };
    TRY_ASSIGN(const auto reply, channel_.call<kafka::DescribeConfigsResponse>(request, check));
    for (const auto& result : reply.results)
      for (const auto& config : result.configs) {
        ReplicationConfig& to = out[std::string(result.resource_name)];
        const std::string_view value = config.value.value_or("");
        if (config.name == kThrottledReplicas[0]) to.throttled = !value.empty() && value != "*";
        if (config.name == kMinIsr && number(value, to.min_isr))
          to.min_isr_of_topic = config.config_source == kSourceTopic;
      }
    return out;
  }

  Result<Refusals> start(const Assignment& targets) override {
    Refusals out;
    for (const Assignment& some : in_requests(targets)) {
      kafka::AlterPartitionReassignmentsRequest request;
      for (const auto& [at, replicas] : some) {
        if (request.topics.empty() || request.topics.back().name != at.topic)
          request.topics.push_back({at.topic, {}});
        auto& p = request.topics.back().partitions.emplace_back();
        p.partition_index = at.partition.value();
        if (!replicas.empty()) p.replicas = replicas;
      }
      TRY(channel_.call<kafka::AlterPartitionReassignmentsResponse>(
          request, [&](const auto& r) { return collect_refusals(r, out); }));
    }
    return out;
  }

  Result<void> elect(const Assignment& partitions) override {
    for (const Assignment& some : in_requests(partitions)) {
      kafka::ElectLeadersRequest request;
      auto& topics = *request.topic_partitions;
      for (const auto& [at, replicas] : some) {
        if (topics.empty() || topics.back().topic != at.topic) topics.push_back({at.topic, {}});
        topics.back().partitions.push_back(at.partition.value());
      }
      TRY(channel_.call<kafka::ElectLeadersResponse>(
          request, [](const auto& r) { return check_code(r.error_code, "cannot elect leaders"); }));
    }
    return {};
  }

  Result<void> throttle(const ClusterState& cluster, const Assignment& targets,
                        std::int64_t rate) override {
    std::map<std::string, std::array<std::string, 2>> lists;
    for (const auto& [at, p] : cluster.partitions) {
      const Replicas added = without(targets.contains(at) ? targets.at(at) : p.target, p.replicas);
      const auto planned = targets.lower_bound({at.topic, PartitionId(0)});
      if (added.empty() || planned == targets.end() || planned->first.topic != at.topic) continue;
      for (std::size_t side = 0; side < 2; ++side) {
        std::string& list = lists[at.topic][side];
        for (const Node node : side == 0 ? p.replicas : added)
          list += fmt::format("{}{}:{}", list.empty() ? "" : ",", at.partition.value(), node);
      }
    }
    for (const auto& [topic, list] : lists)
      TRY(set_sides(topic, std::nullopt, {list[0], list[1]}));
    return lists.empty() ? Result<void>() : set_rates(cluster, std::to_string(rate));
  }

  Result<void> unthrottle(const Topics& topics) override {
    TRY_ASSIGN(const ClusterState cluster, state());
    Topics moving;
    for (const auto& [at, p] : cluster.partitions)
      if (p.moving) moving.insert(at.topic);
    // The topic configs go last: they tell a repeated command that there is a throttle to remove.
    if (moving.empty()) TRY(set_rates(cluster, ""));
    for (const std::string& topic : topics)
      if (!moving.contains(topic)) TRY(set_sides(topic, std::nullopt, {}));
    return {};
  }

 private:
  Result<ClusterState> reassignments() {
    const auto check = [](const auto& r) {
      return check_part(r, "cannot list reassignments", {remote::on_cluster("DESCRIBE")});
    };
    TRY_ASSIGN(const auto reply, channel_.call<kafka::ListPartitionReassignmentsResponse>(
                                     kafka::ListPartitionReassignmentsRequest{}, check));
    ClusterState out;
    for (const auto& topic : reply.topics)
      for (const auto& p : topic.partitions) {
        auto& to = out.partitions[{std::string(topic.name), PartitionId(p.partition_index)}];
        to.replicas = without(p.replicas, p.adding_replicas);
        to.target = without(p.replicas, p.removing_replicas);
        to.moving = true;
      }
    return out;
  }

  Result<void> set_rates(const ClusterState& cluster, std::string_view rate) {
    for (const auto& [node, rack] : cluster.racks) {
      const std::string name = std::to_string(node);
      auto done = set_sides(name, node, {rate, rate});
      // A cluster lists a dead node for ten seconds or a few more, and one call waits only ten.
      if (!done && done.error().code == Errc::kUnreachable)
        done = set_sides(name, node, {rate, rate});
      if (!done && done.error().code != Errc::kNotFound) return done;  // unless it has stopped
    }
    return {};
  }

  /// Sets the rates of a node or the throttled replicas of a topic. An empty value deletes.
  Result<void> set_sides(const std::string& name, std::optional<Node> node, const Sides& values) {
    kafka::IncrementalAlterConfigsRequest request;
    request.resources.push_back({node ? kafka::kBrokerResource : kafka::kTopicResource, name, {}});
    for (std::size_t side = 0; side < 2; ++side) {
      const std::string_view key = (node ? kThrottledRate : kThrottledReplicas)[side];
      using Config = kafka::IncrementalAlterConfigsRequest::Config;
      request.resources.front().configs.push_back(
          values[side].empty() ? Config{key, 1, std::nullopt} : Config{key, 0, values[side]});
    }
    const auto check = [&](const kafka::IncrementalAlterConfigsResponse& r) -> Result<void> {
      for (const auto& part : r.responses)
        TRY(check_part(
            part, fmt::format("cannot change the throttle of {} {}", node ? "node" : "topic", name),
            {remote::on_cluster("ALTER_CONFIGS"), remote::on_topic("ALTER_CONFIGS", name)}));
      return {};
    };
    TRY(channel_.call<kafka::IncrementalAlterConfigsResponse>(request, check, node));
    return {};
  }

  remote::AdminChannel channel_;
};

}  // namespace

std::string label(const TopicPartition& at) {
  return fmt::format("{}-{}", at.topic, at.partition.value());
}

Result<std::unique_ptr<ReplicaAdmin>> open_replica_admin(Backend& backend) {
  if (backend.store() == nullptr) {
    const auto& cluster = dynamic_cast<const KafkaBackend&>(backend);
    TRY(cluster.require_native("reassigning partitions"));
    TRY_ASSIGN(auto channel,
               remote::AdminChannel::to_cluster(cluster.options(), cluster.idle_timeout_ms()));
    return std::make_unique<BrokerReplicaAdmin>(std::move(channel));
  }
  const LogEnv& env = backend.store()->env();
  TRY_ASSIGN(const auto member, quorum::read_promise(env.fs, env.root));
  if (!member) return std::unique_ptr<ReplicaAdmin>();
  const auto connect = [&env]() -> Result<std::unique_ptr<client::Connection>> {
    auto connection = client::connect_local(env.fs, env.root, server_options());
    if (!connection || *connection) return connection;
    return fail(Errc::kUnreachable,
                fmt::format("the broker of '{}' is not running: start it, or name another node "
                            "with -b",
                            env.root));
  };
  remote::Client::Options options;
  options.give_up = signal_overdue;
  return std::make_unique<BrokerReplicaAdmin>(remote::AdminChannel(connect, std::move(options)));
}

}  // namespace spool::reassign
