#pragma once
/// Records a run of `consume -g` in its group's history, so that `groups history` lists it and
/// `reset-offsets --undo=N` can revert it. An entry of the history is called a move, and holds the
/// group's offsets before and after the run. A partition joins the move just before the first
/// commit that changes its offset.
///
/// If a start option such as `--from 1h` gives partitions their first offsets, the run also sets
/// the group's undo point: the saved offsets that `reset-offsets --undo` without a number restores.
/// A run that creates its group enters the history only if it sets the undo point.
///
/// The recorder also warns, at most once, if the run seems to use the wrong group: the group's
/// offsets were committed by another application, or by a run with a different --to. GroupGuard
/// refuses the clear cases before any commit.

#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "backend/backend.h"
#include "backend/consumer.h"
#include "backend/offset_ownership.h"
#include "backend/undo_point.h"
#include "base/reporter.h"
#include "engine/options/job_options.h"
#include "group/move_history.h"

namespace spool {

/// The Subscription calls assigned() for each new assignment, and will_commit() and committed()
/// around each commit. Any thread may call those last two; the rest is for the loop's thread. A
/// history that cannot be written never fails the run.
class MoveRecorder {
 public:
  /// Borrows `backend` and `options`, which must name a group.
  MoveRecorder(Backend& backend, const JobOptions& options, Reporter reporter);

  /// Remembers where newly assigned partitions stood. Call it before they can be committed.
  /// `before` has the group's committed offsets for at least those partitions. `starts` has the
  /// offsets that a start option has chosen. If they change the group's offsets, this sets the undo
  /// point.
  ///
  /// Fails after a signal, or if the undo point is needed and the backend could not open an Admin.
  [[nodiscard]] Result<void> assigned(const OffsetsBefore& before, const PartitionOffsets& starts);
  /// Adds to the move each partition whose offset is about to change. Gives the warning about a
  /// wrong group if it applies, but none about another application if that is `known_foreign`.
  void will_commit(const PartitionOffsets& offsets, bool known_foreign);
  /// Remembers the offsets of a commit that has succeeded.
  void committed(const PartitionOffsets& offsets);
  /// Writes the final offsets to the history. Call it after the last commit. If the group ends at
  /// the offsets where it began, the undo point from before this run is kept.
  void finish();

 private:
  [[nodiscard]] Result<void> open(OffsetsBefore& before);
  [[nodiscard]] Result<void> set_undo_point(const OffsetsBefore& before,
                                            const PartitionOffsets& starts);
  [[nodiscard]] Result<void> add_to_history(const OffsetsBefore& joining);
  [[nodiscard]] std::string takeover_warning(const OffsetsBefore& joining, bool known_foreign);
  void warn(const std::string& text, bool recorded) const;

  Backend& backend_;
  const JobOptions& options_;
  const std::string& group_;
  const Reporter reporter_;
  std::set<std::string> targets_;  ///< This run stores its results in these topics.
  bool opened_ = false;
  std::unique_ptr<Admin> admin_;
  std::optional<UndoPoint> point_;
  /// The earlier offsets of the partitions that a start option positions.
  OffsetsBefore at_starts_;

  std::mutex mutex_;  ///< This guards the members below.
  std::optional<MoveHistory> history_;
  std::optional<Error> unrecorded_;  ///< This error keeps the run out of the history.
  bool creates_group_ = false;       ///< The group had no offsets before this run.
  bool sets_undo_point_ = false;
  OffsetsBefore before_;             ///< The group had these offsets before this run moved them.
  std::set<TopicPartition> joined_;  ///< These partitions are part of the move.
  OffsetsAfter after_;  ///< This lacks a partition while the outcome of its commit is unknown.
  std::optional<std::int64_t> number_;        ///< The move has this number, once it has begun.
  std::optional<OffsetOwnership> ownership_;  ///< This tells spool's commits from those of others.
  bool warned_ = false;
};

}  // namespace spool
