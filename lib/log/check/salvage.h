#pragma once
/// Returns the intact batches of `spool.cut-OFFSET` files to the log.
///
/// Batches are only ever appended, so consumers that have reached the log end receive them. A batch
/// keeps its offsets if they are still free, and gets new ones otherwise. Batches that the log
/// already holds are skipped, which makes an interrupted run safe to repeat. A file that was
/// salvaged is renamed to `spool.salvaged-OFFSET`.

#include <string>
#include <vector>

#include "log/check/repair.h"

namespace spool {

struct CutFile {
  Offset offset;  ///< where the log was truncated
  std::string path;
};

/// In offset order. Empty on a cluster node, where the leader decides what the log holds.
[[nodiscard]] Result<std::vector<CutFile>> list_cut_files(const LogEnv& env,
                                                          const PartitionPlace& place);

/// Adds what can be salvaged to `steps` and, with `apply`, does it durably. Intact records that are
/// unsafe to append stay in their file, and a warning says why.
[[nodiscard]] Result<void> salvage_cut_files(const LogEnv& env, const PartitionPlace& place,
                                             const std::vector<CutFile>& cuts, bool apply,
                                             std::vector<RepairStep>& steps);

}  // namespace spool
