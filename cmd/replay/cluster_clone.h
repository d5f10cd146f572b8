#pragma once
/// `spool replay --verbatim` from a cluster to a directory: the same batches at the same offsets.

#include "cli/cluster.h"
#include "replay/replay_options.h"

namespace spool {

/// Errc::kUsage for what does not go with it.
[[nodiscard]] Result<void> check_clone(const ReplayOptions& options);

/// The exit status.
[[nodiscard]] int clone_from_cluster(const Args& args, const ReplayOptions& options,
                                     const ClusterCommon& cluster);

}  // namespace spool
