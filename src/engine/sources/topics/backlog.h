#pragma once
/// The rules for merging a backlog, which is what the logs hold when the merge begins. An idle
/// partition holds up nothing, and one that loses its leader is left out.

#include <vector>

#include "backend/time_merge.h"

namespace spool {

/// Returns whether more than one of the readers has a backlog, so that a merge is needed.
[[nodiscard]] bool has_several_backlogs(const std::vector<PartitionReader*>& readers);
/// Closes the readers, and ends each range that has no end where its log ends now.
void bound_backlogs(const std::vector<PartitionReader*>& readers);
/// If the reader that `merge` awaits has no leader, removes all such readers of its topic from
/// `merge` and from `readers`, and tells the user.
void drop_leaderless(Consumer& consumer, TimeMerge& merge, std::vector<PartitionReader*>& readers);

}  // namespace spool
