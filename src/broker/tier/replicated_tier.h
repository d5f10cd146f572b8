#pragma once
/// Tiered storage in a cluster. The store and the manifests are part of the metadata, and each node
/// copies them into its directory. replication/controller/tier_records.h defines the records.

#include <map>
#include <string>

#include "broker/metadata/topics.h"
#include "replication/controller/replica_records.h"
#include "replication/controller/tier_records.h"
#include "tier/offload.h"

namespace spool::broker {

class Broker;

[[nodiscard]] Result<std::map<cluster::PartitionKey, RemoteLogPtr>> manifests_by_partition(
    const cluster::Image& image);

class ReplicatedTier {
 public:
  explicit ReplicatedTier(Broker& broker) : broker_(broker) {}

  /// What a standalone directory brings into the cluster that it starts.
  [[nodiscard]] Result<std::vector<cluster::Change::Config>> first_records() const;
  /// In the thread that changes roles, before it does, so that a new leader has its manifest.
  [[nodiscard]] Result<void> apply(const cluster::Image& image);

  // These wait for the controller.
  [[nodiscard]] Result<void> set_store(const LogEnv& env, const std::string& url);
  /// Gives the cluster a new owner ID if this node's directory is a copy.
  [[nodiscard]] Result<void> leave_original();
  [[nodiscard]] Result<void> purge(const LogEnv& env);
  /// Makes an offload of `place` commit as the leader in `epoch`.
  void fence(tier::OffloadOptions& options, const PartitionPlace& place, Epoch epoch);

 private:
  [[nodiscard]] Result<void> apply_store(const std::optional<std::string>& value,
                                         const std::string& id);
  [[nodiscard]] Result<void> commit(const cluster::TierUpdate& update);
  [[nodiscard]] Result<void> change_owner(cluster::TierUpdate condition, std::string_view why);

  Broker& broker_;
  // For apply().
  std::optional<std::pair<std::optional<std::string>, std::string>> applied_store_;
  std::map<std::string, std::string> applied_;  ///< revision lines by record name
};

}  // namespace spool::broker
