#pragma once
/// -p of the actions of `spool topics` that work on single partitions.

#include <vector>

#include "base/result.h"
#include "topics/topics_actions.h"

namespace spool {

/// Errc::kUsage for a list that is none.
[[nodiscard]] Result<void> check_partitions_option(const TopicsCall& call);
/// The partitions of -p, or all. Errc::kNotFound for one that the topic lacks.
[[nodiscard]] Result<std::vector<PartitionId>> chosen_partitions(const TopicsCall& call,
                                                                 const TopicInfo& topic);

}  // namespace spool
