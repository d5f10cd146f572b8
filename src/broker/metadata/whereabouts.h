#pragma once
/// Where nodes, partitions and coordinators are, as a client is told: as of one moment. What it
/// gives is borrowed from it.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/context.h"
#include "broker/replication/cluster_node.h"

namespace spool::broker {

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
  /// The live nodes that the client can reach, by id, with the addresses for its listener.
  [[nodiscard]] const std::vector<Node>& nodes() const { return nodes_; }
  /// nullptr for one that is not alive.
  [[nodiscard]] const Node* node(std::int32_t id) const;
  [[nodiscard]] std::int32_t controller() const { return controller_; }
  [[nodiscard]] std::string_view cluster_id() const { return cluster_id_; }

  /// Without a leader where this node led, and may have been replaced.
  [[nodiscard]] cluster::PartitionState partition(const Topic& topic, PartitionId number) const;
  [[nodiscard]] std::vector<std::int32_t> offline(const cluster::PartitionState& state) const;
  /// Of what is kept in partition 0 of a topic; nullptr while nobody leads that.
  [[nodiscard]] const Node* coordinator(std::string_view topic) const;

 private:
  const Broker& broker_;
  const ClusterNode::ImagePtr image_;  ///< empty: there is this node only
  const net::Address address_;
  std::string cluster_id_;
  std::int32_t controller_ = -1;
  std::vector<Node> nodes_;
  std::vector<std::int32_t> unreachable_;  ///< nodes without a listener for this client
};

/// Calls `then` at once where this server is alone; else in the connection's loop, when this node
/// knows who leads now, or after some seconds at most.
void when_agreed(const Context& context, std::function<void()> then);

}  // namespace spool::broker
