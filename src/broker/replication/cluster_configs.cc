// Dynamic broker configs in a cluster: committing changes to the quorum, and applying them here.

#include <chrono>

#include <fmt/format.h>

#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "broker/security/replicated_security.h"

namespace spool::broker {

std::set<NodeId> ClusterNode::all_nodes(const cluster::Image& image) const {
  std::set<NodeId> nodes{me_};
  for (const quorum::Member& member : quorum_->members())
    nodes.insert(member.id);
  for (const auto& entry : image.nodes())
    nodes.insert(entry.first);
  return nodes;
}

/// The result is remembered, because a restarting node advertises no version for a moment.
bool ClusterNode::supports(cluster::MetadataVersion needed) {
  if (supported_.load() >= needed) return true;
  if (!up_to_date()) return false;
  const ImagePtr now = image();
  for (const NodeId id : all_nodes(*now))
    if (cluster::metadata_version(*now, id) < needed) return false;
  supported_ = needed;
  return true;
}

/// Checks that `node`, or every node for kNobody, supports `needed`. Waits briefly, because a node
/// that has just started advertises its version a moment after it registers.
ClusterNode::Answer ClusterNode::require_version(cluster::MetadataVersion needed, NodeId node,
                                                 std::string_view action) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  for (;;) {
    const ImagePtr now = image();
    const std::set<NodeId> nodes = all_nodes(*now);
    const bool current = up_to_date();
    if (current && node != cluster::kNobody && !nodes.contains(node))
      return {kafka::ErrorCode::kInvalidRequest,
              fmt::format("cannot {}: the cluster has no node {}", action, node), 0};
    std::string outdated;
    for (const NodeId id : nodes)
      if ((node == cluster::kNobody || node == id) && cluster::metadata_version(*now, id) < needed)
        outdated += fmt::format("{}node {}", outdated.empty() ? "" : ", ", id);
    if (current && outdated.empty()) return {};
    if (stop_ || std::chrono::steady_clock::now() >= deadline) {
      if (!current)
        return {kafka::ErrorCode::kRequestTimedOut,
                fmt::format("cannot {}: node {} has not caught up with the cluster metadata; check "
                            "that a majority of the nodes is running, then retry",
                            action, me_),
                0};
      return {kafka::ErrorCode::kInvalidRequest,
              fmt::format("cannot {}: metadata version {} is not yet supported by {}; upgrade and "
                          "start spool there, then retry",
                          action, static_cast<std::int32_t>(needed), outdated),
              0};
    }
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, std::chrono::milliseconds(100));
  }
}

ClusterNode::Answer ClusterNode::alter_broker_configs(NodeId node,
                                                      const cluster::ConfigUpdates& updates,
                                                      bool validate_only) {
  Answer supported = node == cluster::kGroupConfigs
                         ? require_version(cluster::MetadataVersion::kConsumerGroups,
                                           cluster::kNobody, "change group configs")
                         : require_version(cluster::MetadataVersion::kBrokerConfigs, node,
                                           "change broker configs");
  if (supported.error != kafka::ErrorCode::kNone || validate_only) return supported;
  return agree(ControlOp::kSetConfigs, cluster::broker_config_records(node, updates));
}

void ClusterNode::apply_broker_configs(const cluster::Image& image) {
  if (applied_configs_ == image.shared_configs()) return;
  Settings& settings = broker_.settings();
  const cluster::ConfigUpdates defaults = cluster::broker_configs(image, cluster::kNobody);
  const auto stored = settings.apply_replicated(
      broker_.store().env(), defaults, cluster::broker_configs(image, me_),
      cluster::broker_configs(image, cluster::kGroupConfigs));
  broker_.topics().set_defaults(settings.topic_defaults());
  if (!stored) return failed(stored.error().message());
  // Such values are not promoted: nodes may disagree, and the wrong retention deletes records.
  if (!applied_configs_)
    for (const auto& [name, value] : settings.changed(true))
      if (!defaults.contains(name))
        broker_.log(
            fmt::format("the broker default {}={} applies to node {} only, because it was never "
                        "replicated; set it again for all brokers, or delete it",
                        name, value, me_));
  applied_configs_ = image.shared_configs();
}

void ClusterNode::apply_security(const cluster::Image& image) {
  const Result<void> applied = security_->apply(image);
  if (applied) return;
  if (applied.error().code == Errc::kCorrupt && options_.refused)
    return options_.refused(applied.error());
  failed(applied.error().message());
}

}  // namespace spool::broker
