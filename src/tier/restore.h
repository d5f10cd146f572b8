#pragma once
/// Rebuilds topics and manifests from what a store holds.

#include <set>
#include <string>
#include <vector>

#include "base/reporter.h"
#include "log/check/repair.h"
#include "log/remote_log.h"
#include "store/store.h"

namespace spool::tier {

struct RestoreOptions {
  std::string url;
  std::set<std::string> topics;  ///< empty: all that were not deleted
  std::string owner;             ///< empty: for each topic, the one that uploaded last
  bool take_over = false;  ///< continue under the owner's ID, so that its objects can be deleted
  Reporter reporter;
  std::function<bool()> stop;
};

struct RestorePlan {
  struct Partition {
    PartitionId id;
    RemoteLogPtr log;
  };
  struct Topic {
    CatalogueEntry entry;
    std::string owner;
    std::vector<Partition> partitions;  ///< those that have offloaded something
  };
  std::vector<Topic> topics;
};

/// Only reads the store. Errc::kNotFound if it has no such topics.
[[nodiscard]] Result<RestorePlan> plan_restore(const RestoreOptions& options);
/// Changes the store only to cancel the deletion of a topic. Running it again completes an
/// interrupted restore. A partition that was restored before stays as it is, and `plan` then gets
/// its manifest.
[[nodiscard]] Result<void> restore(Store& store, const RestoreOptions& options, RestorePlan& plan);

/// Replaces a damaged or missing manifest with the store's copy, or only plans that.
[[nodiscard]] Result<void> repair_manifest(const LogEnv& env, const PartitionPlace& place,
                                           bool apply, std::vector<RepairStep>& steps);

}  // namespace spool::tier
