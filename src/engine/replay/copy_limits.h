#pragma once
/// Works out the configs that a topic copied by `replay --verbatim` needs, so that its retention
/// and compaction remove no record that the source keeps. ReplayTargets::lift_limits() applies
/// them.

#include "store/store.h"

namespace spool {

/// Returns the change to the copy's configs:
/// - retention.ms, retention.bytes, delete.retention.ms and min.compaction.lag.ms are raised to the
///   source's values. None is lowered, because a copy may be meant to keep more. A source without
///   its own retention.ms counts as unlimited.
/// - max.compaction.lag.ms is removed if it is below the source's min.compaction.lag.ms.
/// - cleanup.policy becomes the source's if only the copy compacts, or only the copy deletes.
[[nodiscard]] TopicChange lifted_limits(const TopicConfig& source, const TopicConfig& copy);

}  // namespace spool
