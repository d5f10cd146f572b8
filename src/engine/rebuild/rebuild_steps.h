#pragma once
/// Executes a rebuild, in these steps:
/// 1. It copies the topics to the directory of --keep.
/// 2. It gives the commits of each stage kRebuildWord, so that none can run.
/// 3. It deletes and creates each topic. The new ID stops replays and backups from mixing old and
///    new records.
/// 4. It moves each stage to where it first began, with kRestartWord or kHeldWord.
///
/// Any step may be repeated, so a killed rebuild is just run again.

#include "engine/rebuild/rebuild_plan.h"

namespace spool {

/// The history of a group names a rebuild so.
inline constexpr const char* kRebuildCommand = "reset-offsets --rebuild";

/// For a pipeline whose plan has no refusal. `keep_topics` is step 1.
[[nodiscard]] Result<void> execute_rebuild(Backend& backend, Admin& admin, Pipeline& pipeline,
                                           const RebuildOptions& options,
                                           const std::function<Result<void>()>& keep_topics);

}  // namespace spool
