#pragma once
/// Programs that remember: a count by key with --state, and a store with --offsets-from.
///
/// Invariants: the counts that are stored for a key are 1, 2, 3 and so on, one for each of its good
/// records. The store has each good record once, in the order of its partition.

#include "schedule.h"

namespace spool::sim {

[[nodiscard]] Outcome run_memories(std::uint64_t seed, bool trace, const std::string& folder);

}  // namespace spool::sim
