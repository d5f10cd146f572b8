#pragma once
/// Where a deletion plan reads each partition. The directory of a cluster node has only some of
/// them, and the others are read from its cluster.

#include <map>
#include <memory>
#include <optional>

#include "backend/deletion/record_counter.h"
#include "topics/topics_actions.h"

namespace spool {

struct PlanSource {
  Backend& backend;
  Admin& admin;
  RecordCounter counter;
};

/// For a call that is open.
class PlanSources {
 public:
  explicit PlanSources(TopicsCall& call);

  struct Partition {
    PlanSource* source = nullptr;
    LogRange range;
    std::optional<std::int64_t> bytes;  ///< on the local disk of a directory
  };
  /// A partition that cannot be read has the reason in its place.
  [[nodiscard]] PerPartition<Partition> locate(const TopicInfo& topic);
  /// Fails if the call's directory is that of a node which may lack records of the partition.
  [[nodiscard]] Result<void> check_replica(const TopicInfo& topic, PartitionId partition);
  /// The call's own directory or cluster.
  [[nodiscard]] PlanSource& named() { return named_; }

 private:
  /// Null unless the directory's node runs and knows the partition.
  [[nodiscard]] const MetadataPartition* replicas(const TopicInfo& topic, PartitionId partition);
  [[nodiscard]] bool needs_leader(const TopicInfo& topic, PartitionId partition);
  [[nodiscard]] Result<TopicInfo> find_in_cluster(const std::string& topic);

  TopicsCall& call_;
  PlanSource named_;
  const bool on_node_;
  std::optional<ClusterDescription> node_;
  std::unique_ptr<Backend> cluster_backend_;
  std::unique_ptr<Admin> cluster_admin_;
  std::optional<PlanSource> cluster_;
};

}  // namespace spool
