#pragma once
/// Reads and changes where a cluster keeps its replicas.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "backend/backend.h"
#include "backend/reassign/planner.h"
#include "group/offset_store.h"

namespace spool::reassign {

using Assignment = std::map<TopicPartition, Replicas>;

struct ClusterState {
  struct Partition {
    Replicas replicas;  ///< before the reassignment in progress, if there is one
    Replicas target;    ///< after it
    Replicas in_sync;
    Node leader = -1;
    bool moving = false;
  };
  Racks racks;
  std::map<TopicPartition, Partition> partitions;
};

struct ReplicationConfig {
  std::size_t min_isr = 1;
  bool min_isr_of_topic = false;  ///< rather than a broker default
  bool throttled = false;         ///< specific replicas are, rather than none or all
};

/// For one thread. Every change is idempotent.
class ReplicaAdmin {
 public:
  using Topics = std::set<std::string>;
  using Refusals = std::map<TopicPartition, Error>;

  virtual ~ReplicaAdmin() = default;

  [[nodiscard]] virtual Result<ClusterState> state() = 0;
  /// Omits topics that are gone or whose configs may not be read.
  [[nodiscard]] virtual Result<std::map<std::string, ReplicationConfig>> configs(
      const Topics& topics) = 0;
  /// Starts reassignments; an empty list of replicas cancels one.
  [[nodiscard]] virtual Result<Refusals> start(const Assignment& targets) = 0;
  /// Requests the election of preferred leaders; state() shows the outcome.
  [[nodiscard]] virtual Result<void> elect(const Assignment& partitions) = 0;
  /// Limits the copying for `targets` to `rate` bytes per second on each node.
  [[nodiscard]] virtual Result<void> throttle(const ClusterState& cluster,
                                              const Assignment& targets, std::int64_t rate) = 0;
  /// Keeps the configs that reassignments in progress may still need.
  [[nodiscard]] virtual Result<void> unthrottle(const Topics& topics) = 0;
};

/// Null for a directory that belongs to no spool cluster. The backend must outlive the result.
[[nodiscard]] Result<std::unique_ptr<ReplicaAdmin>> open_replica_admin(Backend& backend);

/// "TOPIC-PARTITION".
[[nodiscard]] std::string label(const TopicPartition& at);

}  // namespace spool::reassign
