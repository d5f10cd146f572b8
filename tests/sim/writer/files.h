#pragma once
/// Loads of files that others write, rotate, pack, upload and purge meanwhile, with kills.
///
/// Invariants, by what the senders have written: every line is stored or its loss was reported, no
/// line is stored again without a warning, a delivery is stored whole or not at all, and --after
/// leaves no file behind without saying why.

#include "schedule.h"

namespace spool::sim {

[[nodiscard]] Outcome run_files(std::uint64_t seed, bool trace, const std::string& folder);

}  // namespace spool::sim
