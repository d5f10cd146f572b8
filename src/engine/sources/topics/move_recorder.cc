#include "engine/sources/topics/move_recorder.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/stage_mark.h"
#include "base/shell_words.h"

namespace spool {

MoveRecorder::MoveRecorder(Backend& backend, const JobOptions& options, Reporter reporter)
    : backend_(backend),
      options_(options),
      group_(*options.name),
      reporter_(std::move(reporter)),
      targets_(options.targets()) {}

/// Opens the history. If `before` has no offset, adds the group's offsets in other partitions to
/// it, since only they can show that the group exists.
Result<void> MoveRecorder::open(OffsetsBefore& before) {
  const auto has_offset = [](const auto& entry) { return entry.second.offset.has_value(); };
  TRY_ASSIGN(admin_, backend_.admin());
  // In a directory, `before` already has all of the group's offsets.
  if (backend_.store() == nullptr && std::ranges::none_of(before, has_offset)) {
    const auto record = admin_->offsets_or_none(group_);
    if (!record && record.error().code == Errc::kCancelled) return fail(record.error());
    before.merge(restorable_offsets(record.value_or(GroupRecord()).offsets));
  }
  creates_group_ = std::ranges::none_of(before, has_offset);
  TRY_ASSIGN(UndoFile file, admin_->undo_file(group_));
  history_.emplace(std::move(file));
  return {};
}

Result<void> MoveRecorder::assigned(const OffsetsBefore& before, const PartitionOffsets& starts) {
  OffsetsBefore known = before;
  // Nothing is committed before the first assignment, so no other thread needs the members yet.
  if (auto opened = opened_ ? Result<void>() : open(known); !opened) {
    if (opened.error().code == Errc::kCancelled) return opened;
    unrecorded_ = opened.error();
  }
  opened_ = true;
  TRY(set_undo_point(before, starts));
  const std::lock_guard guard(mutex_);
  sets_undo_point_ = point_.has_value();
  for (auto& [at, entry] : known)
    if (!joined_.contains(at)) before_[at] = std::move(entry);
  return {};
}

Result<void> MoveRecorder::set_undo_point(const OffsetsBefore& before,
                                          const PartitionOffsets& starts) {
  OffsetsBefore chosen;
  for (const auto& [at, start] : starts)
    chosen[at] = before.at(at);
  at_starts_.insert(chosen.begin(), chosen.end());
  if (!has_moved(chosen, {starts.begin(), starts.end()})) return {};
  if (!admin_) return fail(*unrecorded_);
  if (!point_) point_.emplace(*admin_, group_);
  auto prepared = point_->prepare(at_starts_, UndoPoint::Change::kStart);
  if (prepared || prepared.error().code == Errc::kCancelled) return prepared;
  report_unrecorded_undo(reporter_, Level::kEvent, group_, chosen, prepared.error());
  return {};
}

void MoveRecorder::will_commit(const PartitionOffsets& offsets, bool known_foreign) {
  const std::lock_guard guard(mutex_);
  if (creates_group_ && !sets_undo_point_) return;
  OffsetsBefore joining;
  for (const auto& [at, offset] : offsets) {
    after_.erase(at);
    const auto old = before_.find(at);
    if (old != before_.end() && old->second.offset != offset && joined_.insert(at).second)
      joining.insert(*old);
  }
  if (joining.empty()) return;
  // The check comes first, because this move is about to be the last one in the history.
  const std::string warning = warned_ ? "" : takeover_warning(joining, known_foreign);
  const auto recorded = add_to_history(joining);
  if (!recorded)
    reporter_.detail(fmt::format("cannot add this run to the history of group '{}': {}", group_,
                                 recorded.error().summary()));
  if (warning.empty()) return;
  warned_ = true;
  warn(warning, recorded.has_value());
}

/// After one failure the run stays unrecorded, so that no move lacks its first partitions.
Result<void> MoveRecorder::add_to_history(const OffsetsBefore& joining) {
  if (unrecorded_) return fail(*unrecorded_);
  if (number_) return history_->join(*number_, joining);
  std::string command = "consume";
  for (const std::string& target : targets_)
    command += " --to " + target;
  const auto begun = history_->begin(command, joining, sets_undo_point_);
  if (!begun) return fail(unrecorded_.emplace(begun.error()));
  number_ = *begun;
  return {};
}

/// Returns a warning if the records seem to be meant for another target or application, or else an
/// empty string.
std::string MoveRecorder::takeover_warning(const OffsetsBefore& joining, bool known_foreign) {
  for (const auto& [at, entry] : joining)
    for (const std::string& target : CommitNote::parse(entry.metadata.value_or("")).targets)
      if (!any_target_covers(targets_, target))
        return fmt::format(
            "group '{}' last wrote its results to topic '{}', which gets none for "
            "the records that this run commits",
            group_, target);
  if (known_foreign) return {};
  // A consumer commits only where it has read, so its backlog may be in partitions without offsets.
  const bool begins_partition =
      std::ranges::any_of(joining, [](const auto& entry) { return !entry.second.offset; });
  if (!ownership_) ownership_.emplace(history_);
  if (ownership_->owner_of(begins_partition ? before_ : joining) == OffsetOwner::kSpool) return {};
  return fmt::format(
      "the offsets of group '{}' were probably committed by another application, "
      "which will not get the records that this run commits",
      group_);
}

void MoveRecorder::warn(const std::string& text, bool recorded) const {
  Hints hints{"to read without committing, add --peek"};
  // Results that this run commits change the state, which no undo restores.
  if (!options_.state)
    hints.push_back(recorded ? "to plan the way back, run: " +
                                   spool_command(fmt::format("reset-offsets -g {} --undo={}",
                                                             shell_word(group_), *number_))
                             : reset_back_hint(group_, before_));
  else
    hints.push_back(rebuild_hint(group_));
  // After a run with a wrong target, it is the right run that warns.
  if (recorded && !targets_.empty())
    hints.push_back("if an earlier run was the mistake, find it in the history; run: " +
                    spool_command("groups history " + shell_word(group_)));
  reporter_.warning(text, hints);
}

void MoveRecorder::committed(const PartitionOffsets& offsets) {
  const std::lock_guard guard(mutex_);
  for (const auto& [at, offset] : offsets)
    if (joined_.contains(at)) after_[at] = offset;
}

/// If this fails, the move looks like a killed one, whose undo point is checked when it is next
/// used.
void MoveRecorder::finish() {
  const std::lock_guard guard(mutex_);
  if (number_) (void)history_->end(*number_, after_);
  if (point_ && after_.size() == joined_.size())
    (void)point_->finish(has_moved(at_starts_, after_));
}

}  // namespace spool
