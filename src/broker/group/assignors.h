#pragma once
/// The server-side assignors of consumer groups. Both are deterministic, return one assignment for
/// each member, and reproduce their own result when nothing has changed.

#include <cstddef>
#include <span>
#include <vector>

#include "broker/group/group_events.h"

namespace spool::broker {

struct AssignorTopic {
  GroupTopic topic;
  std::vector<std::size_t> subscribers;  ///< member indexes, ascending, at least one
};

/// Balances partition counts: no partition could move to a subscriber that has two fewer than its
/// owner. Partitions stay with their `previous` owner unless the balance requires a move.
[[nodiscard]] std::vector<PartitionsById> assign_uniform(std::span<const AssignorTopic> topics,
                                                         std::span<const PartitionsById> previous);

/// Splits each topic into contiguous ranges, so that topics with the same subscribers and partition
/// count are co-partitioned.
[[nodiscard]] std::vector<PartitionsById> assign_range(std::span<const AssignorTopic> topics,
                                                       std::size_t members);

}  // namespace spool::broker
