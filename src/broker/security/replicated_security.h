#pragma once
/// A cluster node's users, ACLs and quotas: commits changes to the quorum, applies the committed
/// ones, and keeps a copy in `spool.security` for --new-cluster and local listings.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/metadata_store.h"
#include "security/records.h"

namespace spool::broker {

/// Thread-safe, except that load(), first_records() and apply() must not run concurrently.
class ReplicatedSecurity {
 public:
  /// `apply_later` schedules another call of apply().
  ReplicatedSecurity(Broker& broker, ClusterNode& node, std::function<void()> apply_later)
      : broker_(broker), node_(node), apply_later_(std::move(apply_later)) {}

  [[nodiscard]] Result<void> load();
  /// The directory's state as records for the first image of a new cluster.
  [[nodiscard]] std::vector<cluster::Change::Config> first_records() const;

  /// `image` must contain this node's current registration. Errc::kCorrupt is fatal; after another
  /// error the state is in force but the local copy is outdated.
  [[nodiscard]] Result<void> apply(const cluster::Image& image);
  [[nodiscard]] AdminStatus change(const security::Edit& edit);

  /// The state is trusted under a lease. A heartbeat renews it only once this node has applied all
  /// that the controller had at that time, so reconnecting alone does not revive a revoked right.
  [[nodiscard]] bool ready() const;
  void on_heartbeat(std::int64_t version, std::int64_t until_ms);
  /// Lets an image without security changes renew the lease, without waiting for apply().
  void on_image(const cluster::Image& image);

 private:
  using Plan = std::function<Result<security::RecordUpdates>(const cluster::Image& image,
                                                             const security::State& state)>;
  [[nodiscard]] AdminStatus commit(const Plan& plan, bool seal);
  void start_import();
  [[nodiscard]] Result<void> finish_import(const security::Records& records);
  void renew_lease();

  Broker& broker_;
  ClusterNode& node_;
  const std::function<void()> apply_later_;

  bool was_replicated_ = false;  ///< the file, at start-up
  security::Records offline_;    ///< made before this directory joined, and not yet imported
  std::optional<std::int64_t> stored_revision_;
  std::atomic<bool> importing_{false};
  std::string import_error_;  ///< the last one logged

  std::mutex commit_mutex_;  ///< one update at a time
  std::atomic<std::int64_t> lease_until_ms_{0};

  std::mutex mutex_;  ///< guards all below
  std::condition_variable applied_;
  cluster::Image image_;  ///< from which the published state was read
  std::optional<std::int64_t> revision_;
  bool imported_ = false;
  std::int64_t verified_version_ = -1;             ///< the newest image whose state is in force
  std::map<std::int64_t, std::int64_t> renewals_;  ///< lease ends, by the version they wait for
};

}  // namespace spool::broker
