#include "backend/planned_move.h"

#include <fmt/format.h>

namespace spool {

Result<void> PlannedMove::prepare(OffsetsBefore before, OffsetsAfter after, OffsetOwner owner,
                                  Point point) {
  if (!has_moved(before, after)) return {};
  auto prepared =
      point == Point::kKept ? Result<void>() : point_.prepare(before, UndoPoint::Change::kReset);
  if (!prepared && (point == Point::kRequired || prepared.error().code == Errc::kCancelled))
    return prepared;
  if (!prepared)
    report_unrecorded_undo(reporter_, Level::kWarning, group_, before, prepared.error());
  before_ = std::move(before);
  after_ = std::move(after);
  // A history that cannot be written blocks nothing.
  if (const auto begun = begin_in_history(owner, prepared && point != Point::kKept);
      !begun && prepared)
    reporter_.event(fmt::format("cannot add this move to the history of group '{}': {}", group_,
                                begun.error().summary()),
                    {point == Point::kKept ? "" : "--undo without a number still reverts it"});
  return {};
}

Result<void> PlannedMove::begin_in_history(OffsetOwner owner, bool sets_undo_point) {
  TRY_ASSIGN(UndoFile file, admin_.undo_file(group_));
  TRY_ASSIGN(number_, history_.emplace(std::move(file)).begin(command_, before_, sets_undo_point));
  return history_->set_owner(*number_, owner);
}

/// A change that failed may have moved offsets all the same. nullopt if that cannot be known.
std::optional<OffsetsAfter> PlannedMove::outcome_despite(const Error& error) {
  // The broker may still apply a request that it has not answered.
  if (error.code == Errc::kUnreachable || error.code == Errc::kTimeout ||
      error.code == Errc::kCancelled)
    return std::nullopt;
  const auto stored = admin_.fetch_offsets(group_);
  if (!stored) return std::nullopt;
  OffsetsAfter out = after_;
  for (auto& [at, offset] : out)
    if (committed_offset(*stored, at) != offset) offset = before_.at(at).offset;
  return out;
}

/// If this fails, the move looks like a killed one, whose undo point is judged when it is next
/// used.
void PlannedMove::finish(const Result<void>& done) {
  if (before_.empty()) return;
  const auto outcome = done ? std::optional(after_) : outcome_despite(done.error());
  if (!outcome) return;
  if (number_) (void)history_->end(*number_, *outcome);
  (void)point_.finish(has_moved(before_, *outcome));
}

}  // namespace spool
