#pragma once
/// The hints for computing results again where a rebuild of the stage itself cannot do that.

#include "engine/rebuild/stage_commits.h"
#include "runtime/state_hint.h"

namespace spool {

/// For a stage that has lost its commits, or that has another target than they name. `note` has the
/// command's targets and state. The hint advises a new target only if no group reads the old one,
/// because such a reader would get nothing more. That advice is `without_readers`.
[[nodiscard]] std::string fresh_start_hint(Admin& admin, const std::string& group,
                                           const CommitNote& note,
                                           std::string_view without_readers = kNewJobHint);

/// Returns the command that plans one rebuild of all `groups`.
[[nodiscard]] std::string joint_rebuild_command(const std::set<std::string>& groups,
                                                std::string_view keep = {});

}  // namespace spool
