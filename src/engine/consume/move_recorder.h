#pragma once
/// Records a run of `consume -g` as one move of its group, and warns if the run takes records that
/// were probably meant for another application or for another target.
///
/// A partition joins the move just before the first commit that changes its offset. A start that
/// the options give also sets the group's undo point.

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

class MoveRecorder {
 public:
  /// Borrows `options`, which have a group.
  MoveRecorder(Backend& backend, const GroupOptions& options, Reporter reporter);

  /// Call before newly assigned partitions can be committed. `before` has at least those, and
  /// `starts` are the ones that the options choose. Files that cannot be written are no error.
  [[nodiscard]] Result<void> assigned(const OffsetsBefore& before, const PartitionOffsets& starts);
  /// With --to, warns if the group last read `topics` without a target. Call it after assigned(),
  /// whose `before` it takes. Only the first call checks. Returns whether that call has warned.
  bool check_target(const OffsetsBefore& before, const std::set<std::string>& topics);
  /// Whether the group's last reset can have moved it back to this offset, or have created it.
  [[nodiscard]] bool was_reset_to(const TopicPartition& at, Offset offset);
  /// Before and after each commit; the second call only if it has succeeded. Any thread.
  void will_commit(const PartitionOffsets& offsets);
  void committed(const PartitionOffsets& offsets);
  /// Call after the last commit. A group that ends where it began keeps its earlier undo point.
  void finish();

 private:
  [[nodiscard]] Result<void> open(OffsetsBefore& before);
  [[nodiscard]] Result<void> set_undo_point(const OffsetsBefore& before,
                                            const PartitionOffsets& starts);
  [[nodiscard]] Result<void> record(const OffsetsBefore& joining);
  [[nodiscard]] std::string suspicion(const OffsetsBefore& joining);
  [[nodiscard]] std::string way_back_to_target(const OffsetsBefore& untargeted) const;
  void warn(const std::string& text, bool recorded) const;

  Backend& backend_;
  const GroupOptions& options_;
  const std::string& group_;
  const Reporter reporter_;
  std::set<std::string> targets_;
  bool opened_ = false;
  std::unique_ptr<Admin> admin_;
  std::optional<UndoPoint> point_;
  OffsetsBefore at_starts_;  ///< of the partitions whose start the options choose

  std::mutex mutex_;  ///< guards the members below
  std::optional<MoveHistory> history_;
  std::optional<Error> unrecorded_;  ///< why this run is not in the history
  bool creates_group_ = false;
  bool sets_undo_point_ = false;
  OffsetsBefore before_;
  std::set<TopicPartition> joined_;
  OffsetsAfter after_;  ///< lacks a partition while its commit is in doubt
  std::optional<std::int64_t> number_;
  std::optional<OffsetOwnership> ownership_;
  bool checked_target_ = false;
  bool lacks_earlier_results_ = false;
  bool warned_ = false;
};

}  // namespace spool
