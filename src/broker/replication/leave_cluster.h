#pragma once
/// Detaches the directory of a stopped node from its cluster, to start a new cluster from it or to
/// use it alone.

#include "store/store.h"

namespace spool::broker {

/// Reports which partitions the directory lacks, copies the manifests of their
/// offloaded segments out of the cluster metadata, and renames the quorum files to `*.lost`. The
/// caller has taken the directory over.
[[nodiscard]] Result<void> leave_cluster(Store& store, const Reporter& reporter);

/// leave_cluster(), and removes all that makes the directory a node's.
[[nodiscard]] Result<void> become_standalone(Store& store, const Reporter& reporter);

}  // namespace spool::broker
