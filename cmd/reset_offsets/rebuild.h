#pragma once
/// `reset-offsets --rebuild`: empties what a stage and all later ones have written, and moves them
/// to where they first began. Their next runs compute everything again under the same names.
///
/// It copies the topics to the directory of --keep, and gives the stages' commits kRebuildWord, so
/// that none can run. It then deletes and creates each topic, whose new ID stops replays and
/// backups from mixing old and new records. At last it commits kRestartWord. Any step may be
/// repeated, so a killed rebuild is just run again.

#include "endpoint/endpoint.h"
#include "reset_offsets/reset_plan.h"

namespace spool {

/// The history of a group names a rebuild so.
inline constexpr const char* kRebuildCommand = "reset-offsets --rebuild";

/// Prints the plan, and returns the exit status.
[[nodiscard]] Result<int> run_rebuild(const Endpoint& endpoint, Backend& backend, Admin& admin,
                                      const ResetOptions& options, TableFormat format);

}  // namespace spool
