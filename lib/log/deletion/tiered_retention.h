#pragma once
/// Retention of a partition with tiered storage. It needs no network: retention.* moves the log
/// start offset, and the next offload deletes the objects below it. local.retention.* deletes only
/// segments that the manifest covers.

#include "log/deletion/retention.h"
#include "log/lookup.h"

namespace spool {

/// How many of the local segments, from the first on, need no upload: they are below the log start
/// offset, or the manifest has their offsets under the same leader epoch. Never the active one.
[[nodiscard]] Result<std::size_t> count_offloaded(const LogEnv& env, const PartitionPlace& place,
                                                  const PartitionView& view);

/// Whether there is a segment to upload or an object to delete.
[[nodiscard]] Result<bool> offload_due(const LogEnv& env, const PartitionPlace& place);

/// The bytes of the closed segments that are still to be uploaded.
[[nodiscard]] Result<std::int64_t> offload_backlog(const LogEnv& env, const PartitionPlace& place,
                                                   const RemoteLogPtr& known);

/// Whether retention must go through expire_tiered().
[[nodiscard]] Result<bool> has_remote_tier(const LogEnv& env, const PartitionPlace& place);

/// Like expired_below(), for both tiers.
[[nodiscard]] Result<Offset> expired_below_tiered(const LogEnv& env, const PartitionPlace& place,
                                                  Offset agreed);

/// Like expire(), and also takes the `topics` lock.
[[nodiscard]] Result<Expired> expire_tiered(const LogEnv& env, const PartitionPlace& place,
                                            Offset agreed);

}  // namespace spool
