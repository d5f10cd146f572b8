#pragma once
/// Makes `consume --to` take its backlog in timestamp order if Sink::mixes() says that it mixes
/// partitions, as with --key-from. Otherwise a stale record could be the last one of its new key.
///
/// A BacklogMerge does the merging, and this class keeps it in step with the group's assignments.
/// After a rebalance or a rewind, a new merge begins with what is left of the backlogs.

#include <optional>
#include <set>

#include "backend/backlog_merge.h"
#include "engine/consume/sink.h"

namespace spool {

/// The read loop in cmd/consume calls update(). While active() is true, it takes its records from
/// next() instead of reading the partitions in turns. The class borrows its arguments, and is not
/// thread-safe.
class StageMerge {
 public:
  /// `time_of` may replace the records' timestamps.
  StageMerge(Consumer& consumer, Subscription& subscription, TimeMerge::TimeOf time_of = {})
      : consumer_(consumer), subscription_(subscription), time_of_(std::move(time_of)) {}

  /// Ends the merge if the sink has rewound a partition, so that update() begins another. Call it
  /// before Subscription::poll(), which reopens such partitions.
  [[nodiscard]] Result<void> note_rewinds();
  /// Begins, replaces or ends the merge if the assignments have changed. Call it after the
  /// subscription has changed, and before next().
  [[nodiscard]] Result<void> update(Sink& sink);
  [[nodiscard]] bool active() const { return merge_.has_value(); }
  /// Returns whether next() may find a record of `p` now. Call it only while active().
  [[nodiscard]] bool readable(const ConsumedPartition& p) const {
    return p.state == ConsumedPartition::State::kReading && !merge_->stalled();
  }
  /// Returns the partition whose current record is the next one, or null if the loop should first
  /// do its periodic work or wait. At the end of the backlog, it ends the merge and reopens the
  /// partitions to be read in turns.
  [[nodiscard]] Result<ConsumedPartition*> next();

 private:
  [[nodiscard]] Result<void> end();
  /// Ends the merge if there is one, and makes the next update() decide anew.
  [[nodiscard]] Result<void> suspend();

  Consumer& consumer_;
  Subscription& subscription_;
  const TimeMerge::TimeOf time_of_;
  std::optional<BacklogMerge> merge_;
  std::set<int> merged_ids_;
  int newest_id_ = -1;  ///< This is the highest id of an assignment that update() has seen.
};

}  // namespace spool
