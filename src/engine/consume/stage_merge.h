#pragma once
/// Keeps a BacklogMerge in step with the assignments of a stage that mixes partitions. While it is
/// active(), it reads all the partitions that the stage owns. After a rebalance it begins again
/// with what is left of their backlogs.

#include <optional>
#include <set>

#include "backend/backlog_merge.h"
#include "engine/consume/sink.h"

namespace spool {

/// For the loop's thread. Borrows its arguments.
class StageMerge {
 public:
  StageMerge(Consumer& consumer, Subscription& subscription)
      : consumer_(consumer), subscription_(subscription) {}

  /// Follows the assignments. Call it after the subscription has changed, and before next().
  [[nodiscard]] Result<void> update(Sink& sink);
  [[nodiscard]] bool active() const { return merge_.has_value(); }
  /// Whether next() may find a record now, if the partition is merged.
  [[nodiscard]] bool readable(const ConsumedPartition& p) const {
    return p.state == ConsumedPartition::State::kReading && !merge_->stalled();
  }
  /// The partition that stands at the next record, or null at the end of a round. At the end of the
  /// backlog, the partitions are open again to be read in turns.
  [[nodiscard]] Result<ConsumedPartition*> next();

 private:
  [[nodiscard]] Result<void> end();

  Consumer& consumer_;
  Subscription& subscription_;
  std::optional<BacklogMerge> merge_;
  std::set<int> merged_ids_;
  int newest_id_ = -1;  ///< of the assignments that update() has seen
};

}  // namespace spool
