#pragma once
/// consume with $state on a directory: counts, sums and dropped duplicates of several partitions,
/// with kills at any step, also in a first run that has a start option.
///
/// Invariant: no run is refused or warns of its state. The last total of each key is that of a
/// plain map once a run has ended, and never exceeds it. Each key passes the filter of duplicates
/// once.

#include "schedule.h"

namespace spool::sim {

[[nodiscard]] Outcome run_totals(std::uint64_t seed, bool trace, const std::string& folder);

}  // namespace spool::sim
