#pragma once
/// Works out the configs that a topic copied by `replay --verbatim` needs, so that its retention
/// and compaction remove no record that the source keeps. ReplayTargets::lift_limits() applies
/// them.

#include "store/store.h"

namespace spool {

/// Returns the change to the copy's configs. No limit is lowered, because a copy may be meant to
/// keep more.
/// - retention.bytes, delete.retention.ms and min.compaction.lag.ms rise to the source's values.
/// - retention.ms rises too, but only if the copy sets it explicitly. A source that does not set it
///   counts as unlimited, because its brokers' default is unknown.
/// - max.compaction.lag.ms is removed if it is below the source's min.compaction.lag.ms.
/// - cleanup.policy is made to follow the source's in two cases. One is that the copy compacts and
///   the source does not. The other is that the copy deletes and the source does not, and the copy
///   has a finite retention.bytes or an explicit, finite retention.ms.
[[nodiscard]] TopicChange lifted_limits(const TopicConfig& source, const TopicConfig& copy);

}  // namespace spool
