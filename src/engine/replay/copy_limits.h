#pragma once
/// Keeps the copy that `replay --verbatim` makes from deleting records that its source keeps.
/// ReplayTargets::lift_limits() applies the change.

#include "store/store.h"

namespace spool {

/// Returns the change that raises the copy's retention.ms, retention.bytes, delete.retention.ms and
/// min.compaction.lag.ms to those of the source. It lowers none, because a copy may be meant to
/// keep more. A source without its own retention.ms counts as unlimited. If the copy compacts or
/// deletes and the source does not, the copy also gets the source's cleanup.policy.
[[nodiscard]] TopicChange lifted_limits(const TopicConfig& source, const TopicConfig& copy);

}  // namespace spool
