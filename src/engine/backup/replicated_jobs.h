#pragma once
/// The checkpoints that a node, or a directory that has left its cluster, has in a topic.

#include "engine/backup/snapshot.h"

namespace spool::backup {

/// Adds them to the snapshot's jobs, and leaves only the latest copy of each job.
[[nodiscard]] Result<void> add_replicated_jobs(const LogEnv& source, Snapshot& snapshot);

}  // namespace spool::backup
