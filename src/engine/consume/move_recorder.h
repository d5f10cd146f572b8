#pragma once
/// Records a run of `consume -g` in its group's history, so that `groups history` lists it and
/// `reset-offsets --undo=N` can revert it. An entry of the history is called a move, and holds the
/// group's offsets before and after the run. A partition joins the move just before the first
/// commit that changes its offset.
///
/// If the options give a start that moves the group, the run also sets the undo point, which holds
/// the offsets that a bare `--undo` restores. A run that creates its group is recorded only then.
///
/// The recorder also warns, at most once, if the run takes records that were probably meant for
/// another application or for another topic of --to.

#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "backend/backend.h"
#include "backend/consumer.h"
#include "backend/offset_ownership.h"
#include "backend/undo_point.h"
#include "base/reporter.h"
#include "engine/consume/group_options.h"
#include "group/move_history.h"

namespace spool {

/// The Subscription calls assigned() for each new assignment, and will_commit() and committed()
/// around each commit. Any thread may call those last two; the rest is for the loop's thread. A
/// history that cannot be written never fails the run.
class MoveRecorder {
 public:
  /// Borrows `backend` and `options`, which must name a group.
  MoveRecorder(Backend& backend, const GroupOptions& options, Reporter reporter);

  /// Remembers the group's offsets, and sets the undo point if necessary. Call it before the newly
  /// assigned partitions can be committed. `before` has at least those partitions, and `starts` has
  /// the starts that the options give. Fails only after a signal, or if an undo point is needed and
  /// no Admin could be opened.
  [[nodiscard]] Result<void> assigned(const OffsetsBefore& before, const PartitionOffsets& starts);
  /// With --to, warns if the group last read `topics` without --to, so that the target lacks those
  /// results. Call it after assigned(), with the same `before`. Only the first call checks, and not
  /// if the options give a start. Every call returns whether the first has warned.
  bool check_target(const OffsetsBefore& before, const std::set<std::string>& topics);
  /// Returns whether the group's last reset can have moved the partition back to `offset`, or have
  /// given it its first offset. The undo point is the evidence.
  [[nodiscard]] bool was_reset_to(const TopicPartition& at, Offset offset);
  /// Adds the partitions whose offsets are about to change to the move, and warns if their records
  /// seem to be meant for another application or target.
  void will_commit(const PartitionOffsets& offsets);
  /// Remembers the offsets of a commit that has succeeded.
  void committed(const PartitionOffsets& offsets);
  /// Writes the final offsets to the history. Call it after the last commit. A group that ends
  /// where it began keeps its earlier undo point.
  void finish();

 private:
  [[nodiscard]] Result<void> open(OffsetsBefore& before);
  [[nodiscard]] Result<void> set_undo_point(const OffsetsBefore& before,
                                            const PartitionOffsets& starts);
  [[nodiscard]] Result<void> add_to_history(const OffsetsBefore& joining);
  [[nodiscard]] std::string takeover_warning(const OffsetsBefore& joining);
  [[nodiscard]] std::string way_back_to_target(const OffsetsBefore& untargeted) const;
  void warn(const std::string& text, bool recorded) const;

  Backend& backend_;
  const GroupOptions& options_;
  const std::string& group_;
  const Reporter reporter_;
  std::set<std::string> targets_;  ///< This run stores its results in these topics.
  bool opened_ = false;
  std::unique_ptr<Admin> admin_;
  std::optional<UndoPoint> point_;
  OffsetsBefore at_starts_;  ///< These are the old offsets where the options give the start.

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
  bool checked_target_ = false;
  bool lacks_earlier_results_ = false;  ///< check_target() has warned.
  bool warned_ = false;
};

}  // namespace spool
