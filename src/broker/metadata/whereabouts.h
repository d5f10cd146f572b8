#pragma once
/// A snapshot of the cluster's metadata as one client should see it: the brokers, the partitions'
/// leaders and the coordinators. Handlers use it for each response that names a broker, such as
/// Metadata and FindCoordinator. A standalone broker appears as a cluster of one node.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/context.h"
#include "broker/replication/cluster_node.h"

namespace spool::broker {

/// The references, pointers and views that it returns are valid only while it lives.
class Whereabouts {
 public:
  explicit Whereabouts(const Context& context);
  Whereabouts(const Whereabouts&) = delete;
  Whereabouts& operator=(const Whereabouts&) = delete;

  struct Node {
    std::int32_t id = -1;
    std::string host;
    std::int32_t port = -1;
    std::optional<std::string_view> rack;
  };
  /// Returns the brokers by ID, with their addresses for the client's listener. It omits those that
  /// lack that listener, and fenced ones unless they left only seconds ago. If none remains, it has
  /// this broker, so that the client can ask again.
  [[nodiscard]] const std::vector<Node>& nodes() const { return nodes_; }
  /// Returns nullptr if the broker is not in nodes().
  [[nodiscard]] const Node* node(std::int32_t id) const;
  /// Returns the controller, or another of nodes() if the controller is unknown or not among them.
  /// Any broker forwards requests to the controller.
  [[nodiscard]] std::int32_t controller() const { return controller_; }
  [[nodiscard]] std::string_view cluster_id() const { return cluster_id_; }

  /// Returns the partition's leader and replicas. It names no leader if the leader lacks the
  /// client's listener, or if it is this broker and another one may have taken over.
  [[nodiscard]] cluster::PartitionState partition(const Topic& topic, PartitionId number) const;
  /// Returns the replicas that are not in nodes().
  [[nodiscard]] std::vector<std::int32_t> offline(const cluster::PartitionState& state) const;
  /// Returns the coordinator of the groups or transactions that the internal `topic` stores, which
  /// is the leader of its partition 0. Returns nullptr if there is no such leader in nodes().
  [[nodiscard]] const Node* coordinator(std::string_view topic) const;

 private:
  const Broker& broker_;
  const ClusterNode::ImagePtr image_;  ///< Null on a standalone broker.
  const net::Address address_;
  std::string cluster_id_;
  std::int32_t controller_ = -1;
  std::vector<Node> nodes_;
  std::vector<std::int32_t> unreachable_;  ///< The brokers that lack the client's listener.
};

/// Delays a response while this broker's metadata is likely to be stale, since clients would keep
/// the stale answer. It waits up to a second for a pending failover, and up to five for the broker
/// to catch up after its start. It then calls `then` in the connection's loop. A standalone broker
/// calls `then` at once.
void when_agreed(const Context& context, std::function<void()> then);

}  // namespace spool::broker
