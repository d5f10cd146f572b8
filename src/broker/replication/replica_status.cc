#include "broker/replication/replica_status.h"

#include <fmt/format.h>

#include "base/shell_words.h"
#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "group/offset_records.h"
#include "io/atomic_file.h"
#include "protocol/txn_record.h"
#include "store/brokers_file.h"
#include "store/job_records.h"

namespace spool::broker {

bool is_coordination_topic(std::string_view name) {
  return name == kOffsetsTopic || name == kafka::kTransactionTopic || name == kJobsTopic;
}

std::string why_out_of_sync(const cluster::Image& image, NodeId node) {
  std::int64_t count = 0;
  std::string first;
  for (const auto& [name, topic] : image.topics())
    for (std::int32_t p = 0; p < std::ssize(topic->partitions); ++p) {
      const cluster::PartitionState& state = *image.partition(topic->id, p);
      if (!cluster::contains(state.replicas, node)) continue;
      if (cluster::contains(state.isr, node) &&
          cluster::replica_health(image, {topic->id, p}, node) != cluster::Health::kDamaged)
        continue;
      if (count++ == 0) first = fmt::format("{}-{}", name, p);
    }
  if (count == 0) return {};
  return fmt::format("node {} is out of sync or damaged in {}{}", node, first,
                     count > 1 ? fmt::format(" and {} more", count - 1) : "");
}

std::int64_t count_single_replicas(const cluster::Image& image) {
  std::int64_t count = 0;
  for (const auto& [name, topic] : image.topics())
    count += std::ranges::count_if(topic->partitions, [](const cluster::PartitionState& p) {
      return p.replicas.size() - p.adding.size() == 1;
    });
  return image.nodes().size() > 1 ? count : 0;
}

Result<std::map<std::string, std::string>> describe_synced_replicas(Broker& broker) {
  ClusterNode& node = *broker.cluster();
  if (!node.serving()) return fail(Errc::kConflict, node.why_not_serving());
  // An empty change returns once this node has applied all that the controller has decided.
  const auto agreed = node.agree(ControlOp::kSetConfigs, std::vector<cluster::Change::Config>());
  if (agreed.error != kafka::ErrorCode::kNone) return fail(Errc::kConflict, agreed.message);
  // A watermark is read before its epoch, so that it cannot be that of a later leader.
  std::map<std::pair<Uuid, std::int32_t>, Offset> watermarks;
  for (const TopicPtr& topic : broker.topics().all())
    for (const auto& p : topic->partitions)
      if (p && topic->info.id)
        watermarks[{*topic->info.id, p->place().partition.value()}] = p->bounds().end;
  const auto image = node.image();
  if (const std::string why = why_out_of_sync(*image, node.me()); !why.empty())
    return fail(Errc::kConflict, why);
  std::map<std::string, std::string> out;
  for (const auto& [name, topic] : image->topics())
    for (std::int32_t p = 0; p < std::ssize(topic->partitions); ++p) {
      const cluster::PartitionState& state = *image->partition(topic->id, p);
      if (!cluster::contains(state.replicas, node.me()))
        return fail(Errc::kConflict,
                    fmt::format("node {} has no replica of {}-{}", node.me(), name, p));
      out[fmt::format("{}-{}", name, p)] = fmt::format(
          "{} {} {}", watermarks[{topic->id, p}].value(), topic->id.text(), state.partition_epoch);
    }
  return out;
}

void ClusterNode::report_single_replicas() {
  if (told_single_replicas_ || !serving() || controller() != me_) return;
  const ImagePtr now = image();
  const std::int64_t count = count_single_replicas(*now);
  if (count == 0) return;
  told_single_replicas_ = true;
  broker_.log(
      fmt::format("{} only one replica; to add more, run: spool topics reassign -r {} --execute",
                  count == 1 ? "1 partition has" : fmt::format("{} partitions have", count),
                  std::min<std::size_t>(all_nodes(*now).size(), 3)));
}

void ClusterNode::report_two_replicas() {
  const ImagePtr now = image();
  if (!serving() || std::ssize(now->nodes()) < kFailoverReplicas) return;
  const auto has_two = [](const cluster::PartitionState& p) { return p.replicas.size() == 2; };
  for (const auto& [name, topic] : now->topics()) {
    if (!is_coordination_topic(name) || std::ranges::none_of(topic->partitions, has_two) ||
        !told_two_replicas_.insert(topic->id).second)
      continue;
    const std::string command =
        fmt::format("topics reassign {} -r {} --execute", name, kFailoverReplicas);
    broker_.log(
        fmt::format("internal topic '{}' has only two replicas, so one stopped node can "
                    "block all its clients; to add a third, run: {}",
                    name, spool_command_in(broker_.store().root(), command)));
  }
}

/// Not synced, because a failover waits for this, and each start writes the file anew.
void ClusterNode::write_brokers_file(const cluster::Image& image) {
  const LogEnv& env = broker_.store().env();
  BrokersFile file{cluster_id(), me_, rules().replicas_among(image.nodes().size())};
  for (const auto& [id, node] : image.nodes())
    for (const cluster::Endpoint& at : cluster::endpoints_of(image, node))
      if (at.host == node.host && at.port == node.port)
        file.nodes[id] = {at.host, static_cast<std::uint16_t>(at.port), at.protocol, node.directory,
                          node.fenced};
  std::string text = file.text(env.root);
  if (text == brokers_text_) return;
  const std::string path = join_path(env.root, kBrokersFile);
  const auto written = replace_file(env.fs, path, text, env.file_mode, Durability::kNone);
  if (written) {
    brokers_text_ = std::move(text);
  } else {
    broker_.log(written.error().message());
  }
}

}  // namespace spool::broker
