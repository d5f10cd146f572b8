#pragma once
/// A snapshot of a cluster, taken on one of its nodes.
///
/// A replica that is in sync has everything below the high watermark, and writes that depend on
/// others wait for that watermark. So a node that stays in sync for every partition shows a state
/// that a crash could have left. One that is catching up does not: it may have a group's offsets
/// without the records.

#include "engine/backup/snapshot.h"

namespace spool::backup {

/// Errc::kConflict unless the node runs.
[[nodiscard]] Result<void> check_node_runs(const LogEnv& env);

/// As take_snapshot(). No record in it can still be truncated. Errc::kConflict if the node is not
/// in sync.
[[nodiscard]] Result<Snapshot> take_node_snapshot(Store& source);

}  // namespace spool::backup
