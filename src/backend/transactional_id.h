#pragma once
/// When the transactional id of a resume file may still change.

#include "backend/checkpoint.h"

namespace spool {

/// Once it is used, only that id can settle a commit, and fence or reveal a copy of the file. Runs
/// without transactions do not use it.
[[nodiscard]] inline bool has_used_transactional_id(const ResumeState& state) {
  return state.legacy || state.pending || state.commits || state.producer_id >= 0;
}

}  // namespace spool
