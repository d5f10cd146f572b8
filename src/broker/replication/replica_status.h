#pragma once
/// What a node tells operators and local commands about the replicas of its cluster.

#include <map>
#include <string>
#include <string_view>

#include "replication/controller/image.h"

namespace spool::broker {

class Broker;

/// The fewest replicas of which a majority outlives one node.
inline constexpr std::int32_t kFailoverReplicas = 3;

/// Whether all groups, all transactions or all jobs of the cluster depend on this topic.
[[nodiscard]] bool is_coordination_topic(std::string_view name);

/// A sentence about the node's replicas that are out of sync or damaged; empty if there are none.
[[nodiscard]] std::string why_out_of_sync(const cluster::Image& image, cluster::NodeId node);

/// 0 in a cluster of one node.
[[nodiscard]] std::int64_t count_single_replicas(const cluster::Image& image);

/// The answer for kafka::kReplicasResource. Waits like ClusterNode::agree().
[[nodiscard]] Result<std::map<std::string, std::string>> describe_synced_replicas(Broker& broker);

}  // namespace spool::broker
