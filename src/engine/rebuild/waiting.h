#pragma once
/// After a rebuild, ordinary runs refill a pipeline, but three kinds of jobs wait:
/// - The job of a table or folder waits until its target is empty. StoreStarts enforces that.
/// - A stage with a lookup waits until the stages that fill the lookup have run.
/// - A reader without a target is held until it is reset.
///
/// A reason to wait is Errc::kConflict.

#include "engine/rebuild/stage_commits.h"

namespace spool {

/// Fails until the writers of the `lookups`, and the stages before them, have run.
[[nodiscard]] Result<void> check_lookups_refilled(Admin& admin, const GroupSearch& groups,
                                                  const std::string& group,
                                                  const std::set<std::string>& lookups);

/// For a reset of a group that is held in `topics`. Fails until their writers have run, because the
/// records that the reset is meant to skip are not there yet.
[[nodiscard]] Result<void> check_held_reset(Admin& admin, const std::string& group,
                                            const std::set<std::string>& topics);

/// Fails if the group waits for one of the three reasons, or for an unfinished rebuild.
[[nodiscard]] Result<void> check_not_waiting(Admin& admin, const GroupView& group);

}  // namespace spool
