#pragma once
/// consume --to-file with --dead-letter on a directory, with kills and disk errors at any step, and
/// power cuts between runs. Another job moves visible files away, and removes their folders.
///
/// Invariant: a visible file is whole, and no record is ever in two files or two dead letters. Once
/// a run has succeeded, each good record is in a file and each bad one is a dead letter, also after
/// a power cut.

#include "schedule.h"

namespace spool::sim {

[[nodiscard]] Outcome run_folders(std::uint64_t seed, bool trace, const std::string& folder);

}  // namespace spool::sim
