#pragma once
/// Brings the store in line with one partition: applies retention, uploads closed segments, records
/// them in the manifest, and deletes the objects that the manifest no longer needs. A run can be
/// killed at any point, and the next one completes it.

#include <functional>

#include "log/deletion/retention.h"
#include "log/remote_log.h"

namespace spool::tier {

struct OffloadOptions {
  bool upload = true;  ///< false: only delete
  /// Returns at once if another process is already waiting to do the same.
  bool unless_queued = false;
  Offset stable = kAllAgreed;  ///< segments that end after it stay, and nothing after it expires
  std::function<void(std::int64_t done, std::int64_t total)> progress = {};
  /// Called after local segments were deleted or the manifest changed.
  std::function<void()> changed = {};

  // In a cluster these go through the controller, which fails them unless the caller still leads
  // and `current` is the newest manifest. On success the directory has the change. There the
  // replicas agree on the log start offset, so an offload does not move it.
  std::function<Result<void>(const RemoteLogPtr& current, const RemoteLog& next)> commit = {};
  std::function<Result<void>(const RemoteLogPtr& current)> change_owner = {};
};

/// Returns whether a closed segment has to wait for a transaction or for replication.
[[nodiscard]] Result<bool> offload_partition(const LogEnv& env, const PartitionPlace& place,
                                             const OffloadOptions& options);

}  // namespace spool::tier
