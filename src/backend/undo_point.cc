#include "backend/undo_point.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include "base/shell_words.h"

namespace spool {
namespace {

UndoFile pending_undo(UndoFile file) {
  file.path += ".new";
  return file;
}

}  // namespace

Result<bool> UndoPoint::differs_from_group(const OffsetsBefore& offsets) {
  TRY_ASSIGN(const std::optional<GroupRecord> record, admin_.offsets_or_none(group_));
  return std::ranges::any_of(offsets, [&](const auto& entry) {
    return entry.second.offset != committed_offset(record, entry.first);
  });
}

Result<UndoPoint::Recorded> UndoPoint::read() {
  TRY_ASSIGN(const UndoFile file, admin_.undo_file(group_));
  for (const UndoFile& each : {pending_undo(file), file}) {
    const auto stat = each.fs.stat(each.path);
    auto offsets = stat ? each.read() : fail(stat.error());
    if (!offsets && offsets.error().code == Errc::kNotFound) continue;
    TRY(offsets);
    TRY_ASSIGN(const bool counts,
               each.path == file.path ? Result<bool>(true) : differs_from_group(*offsets));
    if (counts) return Recorded{std::move(*offsets), stat->modified};
  }
  return fail(Errc::kNotFound,
              fmt::format("group '{}' was never reset here: '{}' has no undo point for it", group_,
                          parent_path(file.path)),
              {kUndoPlaceHint});
}

Result<void> UndoPoint::open_lock() {
  TRY_ASSIGN(const UndoFile file, admin_.undo_file(group_));
  const std::string dir = parent_path(file.path);
  TRY(make_private_dirs(file.fs, dir));
  TRY_ASSIGN(lock_, file.fs.open(join_path(dir, "spool.undo.lock"), OpenMode::kCreate, file.mode));
  writer_byte_ = static_cast<std::int64_t>(XXH3_64bits(group_.data(), group_.size()) >> 3) * 2;
  file_.emplace(file);
  return {};
}

Result<void> UndoPoint::prepare(const OffsetsBefore& before, Change change) {
  change_ = change;
  if (!lock_) TRY(open_lock());
  TRY(lock_->lock(LockKind::kExclusive, writer_byte_, 1));
  auto written = write_pending(before);
  if (written) prepared_.insert(before.begin(), before.end());
  // A reset is brief, and excludes other writers until it finishes.
  if (change == Change::kStart || !written) TRY(lock_->unlock(writer_byte_, 1));
  return written;
}

Result<void> UndoPoint::write_pending(const OffsetsBefore& before) {
  const UndoFile pending = pending_undo(*file_);
  OffsetsBefore offsets;
  if (auto earlier = pending.read()) {
    TRY_ASSIGN(const auto member, lock_->lock_holder(LockKind::kExclusive, writer_byte_ + 1, 1));
    if (change_ == Change::kStart && (member || !prepared_.empty())) {
      offsets = std::move(*earlier);
    } else {
      TRY_ASSIGN(const bool moved, differs_from_group(*earlier));
      TRY(settle(moved));
    }
  }
  offsets.insert(before.begin(), before.end());
  TRY(lock_->lock(LockKind::kShared, writer_byte_ + 1, 1));
  return pending.write(offsets);
}

Result<void> UndoPoint::finish(bool moved) {
  if (prepared_.empty()) return {};
  const auto lock = std::move(lock_);  // closing it releases both bytes
  const OffsetsBefore prepared = std::exchange(prepared_, {});
  if (change_ == Change::kReset) return settle(moved);
  TRY(lock->lock(LockKind::kExclusive, writer_byte_, 1));
  TRY_ASSIGN(const auto member, lock->lock_holder(LockKind::kExclusive, writer_byte_ + 1, 1));
  const auto pending = pending_undo(*file_).read();
  // The last member finishes the point, unless a forced reset has done so.
  if (member || !pending) return {};
  return settle(moved || *pending != prepared);
}

Result<void> UndoPoint::settle(bool moved) {
  const std::string pending = pending_undo(*file_).path;
  TRY(moved ? file_->fs.rename(pending, file_->path) : file_->fs.unlink(pending));
  return file_->fs.sync_dir(parent_path(pending));
}

std::string reset_back_hint(const std::string& group, const OffsetsBefore& before) {
  // A reset cannot remove an offset, so a partition that had none is rewound, and then its offset
  // is deleted. The deletion always finds one, and if ACLs deny it, no record is skipped.
  std::string rows;
  std::map<std::string, std::vector<std::int32_t>> unset;
  for (const auto& [at, entry] : before) {
    rows += fmt::format(" {},{},{}", at.topic, at.partition.value(),
                        entry.offset.value_or(Offset(0)).value());
    if (!entry.offset) unset[at.topic].push_back(at.partition.value());
  }
  const std::string reset = "reset-offsets -g " + shell_word(group) + " --from-file - --execute";
  const std::string hint =
      fmt::format(R"(to go back, run: printf '%s\n'{} | {})", rows, spool_command(reset));
  std::string deletion = "groups delete-offsets " + shell_word(group);
  for (const auto& [topic, partitions] : unset)
    deletion += fmt::format(" -t {}:{}", topic, fmt::join(partitions, ","));
  return unset.empty() ? hint : hint + " && " + spool_command(deletion);
}

void report_unrecorded_undo(const Reporter& reporter, Level level, const std::string& group,
                            const OffsetsBefore& before, const Error& error) {
  if (std::ranges::none_of(before, [](const auto& row) { return row.second.offset.has_value(); }))
    return;
  Diagnostic out{
      level, fmt::format("cannot record an undo point for group '{}': {}", group, error.summary()),
      error.hints};
  out.hints.push_back(reset_back_hint(group, before));
  reporter.report(out);
}

}  // namespace spool
