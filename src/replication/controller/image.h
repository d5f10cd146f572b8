#pragma once
/// What the nodes of a cluster agree on: who they are, the topics, and of each partition its
/// replicas, who leads and who is in sync. A state machine: the same changes in the same order give
/// the same image everywhere.
///
/// A change says what is to be, not what happened (controller.h decides that), so that nodes of
/// different versions cannot come to different images. It counts only on the image that it was made
/// for: one that was overtaken changes nothing, anywhere.

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/uuid.h"

namespace spool::cluster {

using NodeId = std::int32_t;
inline constexpr NodeId kNobody = -1;

[[nodiscard]] inline bool contains(const std::vector<NodeId>& all, NodeId id) {
  return std::find(all.begin(), all.end(), id) != all.end();
}

/// A node as it registered last.
struct Node {
  NodeId id = kNobody;
  std::int64_t life = -1;  ///< one for each start: Kafka's broker epoch
  Uuid directory;          ///< whose records it has
  std::string host;        ///< where clients reach it
  std::int32_t port = 0;
  std::string rack;
  bool fenced = true;    ///< leads nothing, and is in no ISR
  bool leaving = false;  ///< is about to stop: gets nothing to lead

  [[nodiscard]] bool may_lead() const { return !fenced && !leaving; }
  bool operator==(const Node&) const = default;
  static void fields(auto& io, auto& m) {
    io(m.id, m.life, m.directory, m.host, m.port, m.rack, m.fenced, m.leaving);
  }
};

struct PartitionState {
  std::vector<NodeId> replicas;  ///< the first one is to lead when it can
  std::vector<NodeId> isr;       ///< have all that is below the high watermark, and follow
  /// Not in the ISR any more, which is smaller than min.insync.replicas, so that the high watermark
  /// stands still: they have all below it too, and may be elected (KIP-966).
  std::vector<NodeId> eligible;
  std::vector<NodeId> adding;  ///< among the replicas, while the partition moves
  std::vector<NodeId> removing;
  NodeId leader = kNobody;
  std::int32_t leader_epoch = 0;     ///< rises whenever the leader is another one
  std::int32_t partition_epoch = 0;  ///< rises with each change

  /// What min.insync.replicas comes to here: no more than there are, or a partition with fewer
  /// would never have a record to read. Replicas that are still to get all count when they have.
  [[nodiscard]] std::int32_t min_isr(std::int32_t said) const {
    const auto settled = static_cast<std::int32_t>(replicas.size() - adding.size());
    return std::clamp(said, 1, std::max(settled, 1));
  }

  bool operator==(const PartitionState&) const = default;
  static void fields(auto& io, auto& m) {
    io(m.replicas, m.isr, m.eligible, m.adding, m.removing, m.leader, m.leader_epoch,
       m.partition_epoch);
  }
};

struct TopicState {
  Uuid id;
  std::string name;
  std::int64_t created_ms = 0;
  std::int32_t min_isr = 1;  ///< min.insync.replicas as it counts
  std::map<std::string, std::string> configs;
  std::vector<PartitionState> partitions;

  bool operator==(const TopicState&) const = default;
  static void fields(auto& io, auto& m) {
    io(m.id, m.name, m.created_ms, m.min_isr, m.configs, m.partitions);
  }
};

/// One step from an image to the next.
struct Change {
  struct Partition {
    Uuid topic;
    std::int32_t number = 0;
    PartitionState state;
    static void fields(auto& io, auto& m) { io(m.topic, m.number, m.state); }
  };
  /// A broker's config that was changed while it runs; of all brokers with kNobody.
  struct Config {
    NodeId node = kNobody;
    std::string name;
    std::optional<std::string> value;  ///< none: no longer set
    static void fields(auto& io, auto& m) { io(m.node, m.name, m.value); }
  };
  std::int64_t after = 0;  ///< version of the image that it is for
  std::vector<NodeId> nodes_gone;
  std::vector<Node> nodes;
  std::vector<Uuid> topics_gone;
  std::vector<TopicState> topics;  ///< whole ones, new or changed
  std::vector<Partition> partitions;
  std::vector<Config> configs;
  std::optional<std::int64_t> next_producer_id;

  [[nodiscard]] bool empty() const {
    return nodes_gone.empty() && nodes.empty() && topics_gone.empty() && topics.empty() &&
           partitions.empty() && configs.empty() && !next_producer_id;
  }
  static void fields(auto& io, auto& m) {
    io(m.after, m.nodes_gone, m.nodes, m.topics_gone, m.topics, m.partitions, m.configs,
       m.next_producer_id);
  }
};

/// With its version in front.
[[nodiscard]] std::string encode(const Change& change);
/// Errc::kUnsupported for one of a newer version, Errc::kCorrupt for anything else that does not
/// read.
[[nodiscard]] Result<Change> decode_change(std::string_view text);

/// A value; copies share their topics and configs.
class Image {
 public:
  using TopicPtr = std::shared_ptr<const TopicState>;
  using Configs = std::map<std::pair<NodeId, std::string>, std::string>;

  [[nodiscard]] std::int64_t version() const { return version_; }
  [[nodiscard]] const std::map<NodeId, Node>& nodes() const { return nodes_; }
  [[nodiscard]] const Node* node(NodeId id) const;
  [[nodiscard]] const std::map<std::string, TopicPtr, std::less<>>& topics() const {
    return by_name_;
  }
  [[nodiscard]] TopicPtr topic(std::string_view name) const;
  [[nodiscard]] TopicPtr topic(const Uuid& id) const;
  /// nullptr where there is none.
  [[nodiscard]] const PartitionState* partition(const Uuid& topic, std::int32_t number) const;
  [[nodiscard]] const Configs& configs() const { return *configs_; }
  /// The same pointer until the table changes.
  [[nodiscard]] std::shared_ptr<const Configs> shared_configs() const { return configs_; }
  [[nodiscard]] std::int64_t next_producer_id() const { return next_producer_id_; }

  /// False, and nothing changed, where it is for another version.
  bool apply(const Change& change);

  [[nodiscard]] std::string snapshot() const;
  [[nodiscard]] static Result<Image> restore(std::string_view snapshot);

  bool operator==(const Image& other) const { return snapshot() == other.snapshot(); }

 private:
  void put(TopicPtr topic);

  std::int64_t version_ = 0;
  std::map<NodeId, Node> nodes_;
  std::map<std::string, TopicPtr, std::less<>> by_name_;
  std::map<Uuid, TopicPtr> by_id_;
  std::shared_ptr<const Configs> configs_ = std::make_shared<const Configs>();
  /// Above what a single directory gives (producer_ids.h), so that one that grows into a cluster
  /// never gives an id twice.
  std::int64_t next_producer_id_ = std::int64_t{1} << 48;
};

}  // namespace spool::cluster
