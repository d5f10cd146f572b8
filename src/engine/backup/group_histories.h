#pragma once
/// The MoveHistory files of groups. They can be large, so they are no part of a Snapshot, and only
/// one is in memory at a time.

#include "engine/backup/manifest.h"

namespace spool::backup {

[[nodiscard]] bool is_group_history(std::string_view name);

/// Lists the source's histories in `next`, and stages those that have changed. Call it before the
/// snapshot, so that no history has a move of which the backup's offsets know nothing.
[[nodiscard]] Result<void> stage_group_histories(const LogEnv& source, const LogEnv& backup,
                                                 const LogEnv& staging, const Manifest& previous,
                                                 Manifest& next);
/// Copies the histories that `target` lacks, and warns of those that cannot be read.
[[nodiscard]] Result<void> restore_group_histories(const LogEnv& backup, const Manifest& manifest,
                                                   const LogEnv& target);

}  // namespace spool::backup
