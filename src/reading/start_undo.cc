#include "reading/start_undo.h"

#include <algorithm>

namespace spool {

Result<void> StartUndo::record(const OffsetsBefore& before, const PartitionOffsets& starts) {
  before_.insert(before.begin(), before.end());
  if (std::ranges::all_of(starts,
                          [&](const auto& s) { return before.at(s.first).offset == s.second; }))
    return {};
  if (!point_) {
    TRY_ASSIGN(admin_, backend_.admin());
    point_.emplace(*admin_, group_);
  }
  auto prepared = point_->prepare(before_, UndoPoint::Change::kStart);
  if (prepared || prepared.error().code == Errc::kCancelled) return prepared;
  const std::string warning = unrecorded_undo_warning(group_, before, prepared.error());
  if (!warning.empty()) reporter_.event(warning);
  return {};
}

void StartUndo::committed(const PartitionOffsets& offsets) {
  const std::lock_guard guard(mutex_);
  for (const auto& [at, offset] : offsets)
    committed_[at] = offset;
}

void StartUndo::finish() {
  if (!point_) return;
  const std::lock_guard guard(mutex_);
  const bool moved = std::ranges::any_of(committed_, [&](const auto& c) {
    return before_.contains(c.first) && before_.at(c.first).offset != c.second;
  });
  (void)point_->finish(moved);  // if it fails, the point is judged when it is next used
}

}  // namespace spool
