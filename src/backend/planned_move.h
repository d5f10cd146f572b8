#pragma once
/// Records a change of a group's offsets that is known in advance: a reset, a copy or a deletion.

#include <optional>
#include <string>

#include "backend/undo_point.h"
#include "base/reporter.h"
#include "group/move_history.h"

namespace spool {

class PlannedMove {
 public:
  PlannedMove(Admin& admin, std::string group, std::string command, Reporter reporter)
      : admin_(admin),
        group_(std::move(group)),
        command_(std::move(command)),
        reporter_(std::move(reporter)),
        point_(admin, group_) {}

  enum class Point : std::uint8_t {
    kRequired,  ///< the move must not happen without its undo point
    kOptional,  ///< if that cannot be written, a warning has the old offsets
    kKept,      ///< a partial undo: the other partitions still need the present undo point
  };
  /// Call before the offsets move. Records nothing if none would. `owner` is that of `after`.
  [[nodiscard]] Result<void> prepare(OffsetsBefore before, OffsetsAfter after, OffsetOwner owner,
                                     Point point);
  /// Call with the result of the change.
  void finish(const Result<void>& done);

 private:
  [[nodiscard]] Result<void> begin_in_history(OffsetOwner owner, bool sets_undo_point);
  [[nodiscard]] std::optional<OffsetsAfter> outcome_despite(const Error& error);

  Admin& admin_;
  const std::string group_;
  const std::string command_;
  const Reporter reporter_;
  UndoPoint point_;
  OffsetsBefore before_;  ///< empty unless an offset is about to move
  OffsetsAfter after_;
  std::optional<MoveHistory> history_;
  std::optional<std::int64_t> number_;
};

}  // namespace spool
