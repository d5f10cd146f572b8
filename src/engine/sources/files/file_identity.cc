#include "engine/sources/files/file_identity.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "base/check.h"
#include "engine/sources/files/delivery_rules.h"
#include "engine/sources/files/file_names.h"
#include "engine/sources/files/identity_decision.h"
#include "engine/sources/files/rotation_rules.h"

namespace spool {
namespace {

/// Up to this size, a log may well begin with all the text of its previous generation.
constexpr std::int64_t kRepeatableBytes = std::int64_t{64} << 10;

}  // namespace

/// An editor renames the old version to a backup, and writes the new one in its place. So a backup
/// continues a file only if nothing else does, and is never a new one.
bool IdentityDecision::is_backup(const FoundFile& found) const {
  const std::string_view base = backup_base(found.path);
  return is_backup_of(found.path, base) && !found.literal &&
         (snapshot_.named(base) != nullptr || !active_paths_.with(base).empty());
}

/// Without a birth time, a new file may have got the inode of a deleted one.
bool IdentityDecision::may_be_renamed(const TrackedFile& file, const FoundFile& found) const {
  if (rules_.atomic_files && was_seen_gone(file))
    return found.version.id.has_birth() || found.version.has_same_text(file.version);
  const bool is_proven =
      found.version.id.has_birth() || file.open || found.version.has_same_text(file.version);
  return is_proven || found.path == file.path || !found.named() ||
         is_rotation_name(found.path, file.active_path);
}

Result<void> IdentityDecision::match_identities() {
  std::map<FileId, const FoundFile*> by_id;  // A file may have several names.
  for (const auto& [path, found] : snapshot_.found)
    if (const FoundFile*& first = by_id[found.version.id];
        first == nullptr || (found.named() && !first->named()))
      first = &found;
  out_.tracked.resize(files_.size());
  for (const TrackedFile& f : files_) {
    TrackedVerdict& verdict = verdict_of(f);
    verdict.copied = f.copied;
    const auto same = by_id.find(f.version.id);
    const bool seen = same != by_id.end();
    if (seen && !is_backup(*same->second) && may_be_renamed(f, *same->second)) {
      const FoundFile& found = *same->second;
      TRY_ASSIGN(const auto checked, check_in_place(f, found, rules_.whole, inspector_));
      if (checked) {
        verdict = {.kind = Kind::kSame, .checked = *checked, .at = &found, .copied = f.copied};
        owners_[&found] = &f;
        by_id.erase(same);
        const bool changed = found.version != f.version || found.path != f.path;
        const bool is_atomic_rotation =
            rules_.atomic_files && (f.rotated() || snapshot_.log_of(f.path) != nullptr);
        const bool undecided = rules_.first_scan || changed || is_atomic_rotation ||
                               f.progress == TrackedFile::Progress::kWaiting;
        if (!f.begun() && undecided) unknown_.push_back(&found);
      } else {
        verdict.loss = Loss::kOverwritten;
      }
    }
    const bool was_sought = f.in_scope() || rules_.first_scan;
    if (verdict.at == nullptr && (verdict.loss != Loss::kNone || f.gone() || was_sought)) {
      verdict.kind = Kind::kLost;
      if (verdict.loss == Loss::kNone)
        verdict.loss = f.version.id == FileId() ? Loss::kOverwritten : Loss::kVanished;
    }
    if (!seen && verdict.loss == Loss::kVanished && inspector_.exists_elsewhere(f))
      moved_away_.insert(&f);
    if (f.in_scope() && !f.rotated() &&
        (verdict.at == nullptr || verdict.at->path != f.active_path))
      vacated_[stem_of(f.active_path)] = &f;
  }
  for (const auto& [id, found] : by_id)
    // An empty rotation has nothing to recognize it by, and may be about to get another's text.
    if (found->version.size > 0 || found->path == found->active_path) unknown_.push_back(found);
  sort_generations(unknown_, snapshot_);
  return {};
}

Result<void> IdentityDecision::leave_decompressing() {
  const auto is_log = [&](const std::string& active_path) {
    return !active_paths_.with(active_path).empty();
  };
  for (const FoundFile*& found : unknown_) {
    if (find_archive(*found, snapshot_) == nullptr ||
        std::ranges::none_of(possible_active_paths(found->path), is_log))
      continue;
    TRY_ASSIGN(const bool written, inspector_.is_being_written(*found));
    if (written) disown(*std::exchange(found, nullptr));
  }
  std::erase(unknown_, nullptr);
  return {};
}

void IdentityDecision::index_lost_files() {
  if (unknown_.empty()) return;
  std::optional<RelocatedFiles> restored;
  for (const TrackedFile& f : files_) {
    if (const FoundFile* const decompressed = find_decompressed(f, snapshot_))
      decompressed_.insert(decompressed);
    if (!f.begun() || f.progress == TrackedFile::Progress::kLeaving) continue;
    // If the job was copied and not moved, nothing continues its files, but the user is told.
    if (const FoundFile* const at = verdict_of(f).at;
        at != nullptr && !f.in_scope() && !at->named()) {
      if (!restored) restored.emplace(files_, snapshot_);
      if (restored->find(f) != nullptr) lost_by_head_[f.head] = &f;
    }
    if (verdict_of(f).kind != Kind::kLost) continue;
    const bool has_no_rows = !f.has_records && f.all_stored();
    if (!has_no_rows && (!rules_.atomic_files || !was_seen_gone(f))) lost_by_head_[f.head] = &f;
    if (moved_away_.contains(&f)) continue;
    if (!f.in_scope() && !restored) restored.emplace(files_, snapshot_);
    add_lost_file(f, f.in_scope() ? nullptr : restored->find(f));
  }
}

void IdentityDecision::add_lost_file(const TrackedFile& file,
                                     const FoundFile* restored_active_path) {
  LostFile lost{&file, file.active_path, file.path};
  if (restored_active_path != nullptr &&
      folder_name(restored_active_path->path) != folder_name(file.active_path)) {
    verdict_of(file).restored_active_path = restored_active_path;
    lost.active_path = restored_active_path->path;
    lost.path = folder_name(lost.active_path) + std::string(base_name(file.path));
  }
  if (const std::string* const log = snapshot_.log_of(file.path);
      log != nullptr && !active_paths_.with(*log).empty() &&
      folder_name(*log) != folder_name(file.path))
    lost.active_path = *log;
  for (const std::size_t i : active_paths_.with(file.active_path)) {
    if (&files_[i] < &file) lost.remember_predecessor(files_[i], out_.tracked[i].at);
    if (&files_[i] > &file) lost.remember_successor(files_[i], out_.tracked[i].at);
  }
  lost_by_path_.emplace(uncompressed_name(lost.active_path), lost_.size());
  if (uncompressed_name(lost.path) != uncompressed_name(lost.active_path))
    lost_by_path_.emplace(uncompressed_name(lost.path), lost_.size());
  if (const std::string base = base_of_first_rotation(lost.path); !base.empty() && !file.gone())
    lost_by_path_.emplace(base, lost_.size());
  lost_by_name_.emplace(base_name(lost.active_path), lost_.size());
  lost_.push_back(std::move(lost));
}

std::vector<const LostFile*> IdentityDecision::lost_relatives(const FoundFile& found) const {
  std::vector<const LostFile*> out;
  if (lost_.empty()) return out;
  const auto add = [&](const auto& index, std::string_view key) {
    for (auto [at, end] = index.equal_range(key); at != end; ++at)
      out.push_back(&lost_[at->second]);
  };
  const std::vector<std::string> active_paths = possible_active_paths(found.path);
  for (const std::string& active_path : active_paths)
    add(lost_by_path_, active_path);
  add(lost_by_path_, backup_base(found.path));
  const std::string_view plain = uncompressed_name(found.path);
  for (auto at = lost_by_path_.lower_bound(plain);
       at != lost_by_path_.end() &&
       (plain == found.path ? at->first == plain : at->first.starts_with(plain));
       ++at)
    out.push_back(&lost_[at->second]);
  const std::string* const log = snapshot_.log_of(found.path);
  if (uncompressed_name(found.active_path) == plain &&
      (log == nullptr || folder_name(*log) != folder_name(found.path)))
    for (const std::string& active_path : active_paths)
      add(lost_by_name_, base_name(active_path));
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

/// Returns whether `found` is the copy that an earlier scan compared with `file`. Text that was
/// written and stored between a copy and a truncation is missing from the copy.
Result<bool> IdentityDecision::is_short_copy(const TrackedFile& file, const FoundFile& found) {
  TrackedVerdict& verdict = verdict_of(file);
  if (rules_.whole || verdict.copied.bytes == 0) return false;
  TRY_ASSIGN(const auto compared, inspector_.compare(found, verdict.copied));
  if (compared.kind != FileInspector::Comparison::Kind::kEqual) return false;
  verdict.copied_tail = compared.tail;
  return true;
}

/// Returns how `found` may continue `lost` by names and times alone, if that is the `wanted` way.
/// Reason::kRotation as `wanted` includes Reason::kCompressed.
TrackedVerdict::Reason IdentityDecision::may_continue(const LostFile& lost, const FoundFile& found,
                                                      Reason wanted) {
  if (is_backup(found) != (wanted == Reason::kBackup)) return Reason::kNone;
  if (wanted == Reason::kBackup)
    return lost.was_at_active_path() && is_backup_of(found.path, lost.active_path) ? wanted
                                                                                   : Reason::kNone;
  if (wanted == Reason::kShortCopy)
    return lost.was_at_active_path() && verdict_of(*lost.file).loss == Loss::kOverwritten &&
                   is_rotation_anywhere(found.path, lost.active_path) &&
                   is_no_later(lost.file->since_ns, found.version.modified_ns)
               ? wanted
               : Reason::kNone;
  Reason reason = continuation_reason(lost, found, decompressed_.contains(&found));
  // A decompressed file gets the time of its archive last, if at all.
  if (const FoundFile* const archive = find_archive(found, snapshot_);
      archive != nullptr && reason == Reason::kNone)
    reason = continuation_reason(lost, dated_as(found, archive->version), true);
  const TrackedFile& f = *lost.file;
  const bool truncated = lost.was_at_active_path() && verdict_of(f).loss == Loss::kOverwritten;
  if (reason == Reason::kNone && !f.gone() &&
      (truncated ? is_compressed_log(found, f)
                 : is_compressed_rotation(found, f.path, f.version, active_paths_, snapshot_)))
    reason = continuation_reason(lost, dated_as(found, f.version));
  return reason == wanted || (reason == Reason::kCompressed && wanted == Reason::kRotation)
             ? reason
             : Reason::kNone;
}

/// Returns whether a file under the last name of `lost`, compressed or not, is that generation.
/// Every rotation reuses a name like app.log.1, so that needs evidence: no later mtime, or a log
/// that has not been rotated since.
Result<bool> IdentityDecision::is_same_generation(const LostFile& lost, const FoundFile& found) {
  const TrackedFile& file = *lost.file;
  const bool numbered = is_rotation_anywhere(lost.path, lost.active_path) &&
                        rotation_number(beside(lost.path, lost.active_path), lost.active_path);
  const bool job_moved = lost.path != file.path || verdict_of(file).restored_active_path != nullptr;
  // After copytruncate, logrotate gives the compressed file an earlier mtime than the plain copy.
  if (!numbered || job_moved || !is_older(file.version, found.version)) return true;
  if (const FoundFile* const archive = find_archive(found, snapshot_);
      archive != nullptr && has_same_time(archive->version, file.version))
    return true;
  const TrackedFile& active = files_[active_paths_.with(lost.active_path).back()];
  const FoundFile* const at_active_path = snapshot_.at(lost.active_path);
  if (file.gone() || active.rotated() || at_active_path == nullptr) return false;
  const TrackedVerdict& verdict = verdict_of(active);
  // copytruncate leaves no trace in an empty log, but its rotations are younger than the log.
  const bool has_not_rotated = verdict.at == at_active_path &&
                               (active.begun() || at_active_path->version == active.version ||
                                is_no_later(birth_of(file.version), birth_of(active.version)));
  if (found.path != lost.path) return has_not_rotated;
  // The user has corrected a bad record, with an editor that replaces the file.
  if (has_not_rotated && file.hold == TrackedFile::Hold::kBadRecord) return true;
  // A restore replaces the active log too, and renames nothing, which would advance the ctime.
  if (verdict.kind != Kind::kLost || verdict.loss != Loss::kVanished ||
      is_before(found.version.modified_ns, ctime_of(found.version)))
    return false;
  return holds_text(*at_active_path, active, false, inspector_);
}

Result<void> IdentityDecision::continue_lost_files(Reason wanted) {
  if (lost_.empty()) return {};
  std::vector<const FoundFile*> left;
  for (const FoundFile* found : unknown_) {
    std::vector<const LostFile*> relatives = lost_relatives(*found);
    const std::string* const log = snapshot_.log_of(found->path);
    std::ranges::stable_sort(relatives, std::greater(), [&](const LostFile* lost) {
      const TrackedFile& f = *lost->file;
      return std::tuple(has_same_time(found->version, f.version),
                        log != nullptr && *log == lost->active_path, !f.gone(), f.stored.bytes);
    });
    bool continues = false;
    for (const LostFile* lost : relatives) {
      const TrackedFile& f = *lost->file;
      if (verdict_of(f).kind != Kind::kLost) continue;
      const Reason reason = may_continue(*lost, *found, wanted);
      if (reason == Reason::kNone) continue;
      if (rules_.atomic_files &&
          !may_continue_atomic_file(*lost, verdict_of(f).loss, *found, reason))
        continue;
      if (reason == Reason::kCompressed) {
        TRY_ASSIGN(const bool same, is_same_generation(*lost, *found));
        if (!same) continue;
      }
      TRY_ASSIGN(continues, reason == Reason::kShortCopy
                                ? is_short_copy(f, *found)
                                : holds_text(*found, f, rules_.whole, inspector_));
      if (!continues) continue;
      continue_in(f, *found, reason);
      break;
    }
    if (!continues) left.push_back(found);
  }
  unknown_ = std::move(left);
  return {};
}

void IdentityDecision::continue_in(const TrackedFile& file, const FoundFile& found, Reason reason) {
  disown(found);
  TrackedVerdict& verdict = verdict_of(file);
  verdict.kind = Kind::kContinued;
  verdict.reason = reason;
  verdict.checked = TrackedFile::Checked::kAllText;
  verdict.at = &found;
  owners_[&found] = &file;
}

void IdentityDecision::remember_rotation(const TrackedFile& file) {
  const FoundFile* const at = verdict_of(file).at;
  const std::string& path = at != nullptr ? at->path : file.path;
  if (path == file.active_path || file.is_refused_or_abandoned()) return;
  if (const std::string* const log = snapshot_.log_of(path);
      log != nullptr && *log == file.active_path)
    rotation_folders_.emplace(file.active_path, folder_name(path));
  if (!rules_.atomic_files || !is_rotation_anywhere(path, file.active_path)) return;
  // A named file may have been delivered under its number.
  if (at == nullptr || !at->named() || path != file.path) rotated_.insert(file.active_path);
  const FoundFile* const active = snapshot_.at(file.active_path);
  if (at != nullptr && active != nullptr && file.begun() &&
      has_outlived(active->version, at->version))
    copytruncated_.insert(file.active_path);
}

Result<void> IdentityDecision::find_rotated_names() {
  if (unknown_.empty()) return {};
  for (const TrackedFile& f : files_)
    remember_rotation(f);
  for (const FoundFile* found : unknown_) {
    if (!rules_.atomic_files || found->naming == FoundFile::Naming::kExcluded ||
        owner_of(*found) != nullptr)
      continue;
    for (const std::string& active_path : possible_active_paths(found->path)) {
      if (active_paths_.with(active_path).empty()) continue;
      const TrackedFile& f = files_[active_paths_.with(active_path).back()];
      if (f.begun() || f.rotated() || f.is_refused_or_abandoned() || !f.in_scope()) continue;
      TRY_ASSIGN(const bool rotated, is_rotation_of_unread(f, verdict_of(f), *found, inspector_));
      if (rotated) rotated_.insert(f.active_path);
      if (rotated && verdict_of(f).at == nullptr && f.lead.bytes > 0)
        verdict_of(f) = {.kind = Kind::kDropped};
    }
  }
  return {};
}

const std::string* IdentityDecision::proven_log(const FoundFile& found) const {
  const std::string* const log = snapshot_.log_of(found.path);
  return log != nullptr && rotation_folders_.contains({*log, folder_name(found.path)}) ? log
                                                                                       : nullptr;
}

void IdentityDecision::disown(const FoundFile& found) {
  const TrackedFile* const owner = owner_of(found);
  if (owner == nullptr) return;
  CHECK(!owner->begun());
  verdict_of(*owner) = {.kind = Kind::kDropped};
  owners_.erase(&found);
}

void IdentityDecision::skip(const FoundFile& found, Why why, std::string other) {
  disown(found);
  out_.found.push_back({&found, FoundVerdict::Kind::kSkipped, why, std::move(other)});
}

FoundVerdict IdentityDecision::find_family(const FoundFile& found) const {
  FoundVerdict out{&found};
  std::vector<std::string> active_paths =
      found.named() ? std::vector{found.active_path} : possible_active_paths(found.path);
  const std::string* const log = owner_of(found) == nullptr ? proven_log(found) : nullptr;
  if (log != nullptr) active_paths = {*log};
  if (const TrackedFile* const owner = owner_of(found)) active_paths = {owner->active_path};
  for (const std::string& active_path : active_paths) {
    out.named = found.named() && log == nullptr ? &found : snapshot_.named(active_path);
    for (const std::size_t i :
         active_paths_.with(out.named != nullptr ? out.named->active_path : active_path))
      if (files_[i].in_scope()) out.relative = &files_[i];
    if (out.named != nullptr || out.relative != nullptr) break;
  }
  out.tracked = owner_of(found) != nullptr;
  return out;
}

Result<bool> IdentityDecision::must_wait(const FoundFile& found) {
  // A rotation was renamed to the number of a purged one, and not written there.
  if (const std::string* const log = snapshot_.log_of(found.path);
      log != nullptr && is_rotation_of(beside(found.path, *log), *log) &&
      is_before(found.version.modified_ns, ctime_of(found.version)))
    return false;
  for (const LostFile* lost : lost_relatives(found)) {
    const TrackedFile& f = *lost->file;
    TrackedVerdict& verdict = verdict_of(f);
    if (rules_.atomic_files && was_seen_gone(f)) continue;
    const bool saved = verdict.reason == Reason::kBackup;
    const bool was_here = lost->active_path == found.path &&
                          (lost->path == found.path || is_backup_of(lost->path, found.path));
    if ((verdict.kind != Kind::kLost && !saved) || !was_here) continue;
    // A rotated log's successor never waits, even if spool cannot read that rotation.
    const auto is_rotation = [&](const FoundFile* other) {
      return !is_older(other->version, f.version) && other->path != found.path &&
             (is_rotation_of(other->path, found.path) ||
              is_rotation_of(stem_of(other->path), found.path));
    };
    if (!saved && std::ranges::any_of(unknown_, is_rotation)) continue;
    TRY_ASSIGN(const std::string_view start, inspector_.start(found, TrackedFile::kHeadBytes));
    const auto differs = [&](const TextChecksum& s) {
      return s.bytes <= std::ssize(start) && !s.begins(start);
    };
    const bool short_line =
        std::ssize(start) < f.lead.bytes && start.find('\n') != std::string_view::npos;
    if (differs(f.lead) || differs(f.head) || short_line) continue;
    const bool empty = start.empty();
    if (std::ssize(start) >= f.head.bytes) {
      TRY_ASSIGN(const auto compared, inspector_.compare(found, f.stored));
      if (compared.kind != FileInspector::Comparison::Kind::kShorter) continue;
    }
    TRY_ASSIGN(const bool settling, inspector_.is_settling(found, owner_of(found)));
    TRY_ASSIGN(const bool written, inspector_.is_being_written(found));
    const bool may_grow = settling || (written && !f.gone());
    if (!(saved && empty) && !may_grow) continue;
    if (!saved && !f.gone()) verdict.kind = Kind::kReplaced;
    return true;
  }
  return false;
}

/// Skips a file if it is a compressed or decompressed copy of `original`.
Result<bool> IdentityDecision::decide_copy(FoundVerdict& verdict, const FoundFile& original) {
  const FoundFile& found = *verdict.file;
  TRY_ASSIGN(const auto copy, inspector_.as_copy(found, original, 0));
  if (!copy) return false;
  if (copy->has_all_text || !copy->compressor_done) {
    // A compressor sets the time last. Within one clock tick, either file may have been made first.
    TRY_ASSIGN(const bool compressing, inspector_.may_be_written(found));
    const bool rotated =
        is_compressed_rotation(found, original.path, original.version, active_paths_, snapshot_) &&
        is_before(birth_of(original.version), birth_of(found.version));
    const bool may_be_new = copy->compressor_done && !compressing && !rotated &&
                            !has_same_time(found.version, original.version);
    skip(found, may_be_new ? Why::kSameText : Why::kCopy, original.path);
    return true;
  }
  // A compressor copies all of a file. So one that has only its start is another file, unless the
  // original has grown since.
  const FileVersion& ours = found.version;
  const FileVersion& theirs = original.version;
  TRY_ASSIGN(const bool written, inspector_.is_being_written(original));
  if (written || (is_older(ours, theirs) && !is_before(ctime_of(theirs), birth_of(ours)))) {
    skip(found, Why::kOutgrownCopy, original.path);
    return true;
  }
  verdict.reason = Why::kBeginsAlike;
  verdict.other = original.path;
  return false;
}

/// Applies decide_copy() to the file that has the same name apart from `.gz` or `.zst`.
Result<bool> IdentityDecision::decide_compressed_copy(FoundVerdict& verdict) {
  const FoundFile& found = *verdict.file;
  const std::string plain(uncompressed_name(found.path));
  const bool compressed = plain != found.path;
  for (const std::string& name :
       compressed ? std::vector{plain} : std::vector{plain + ".gz", plain + ".zst"}) {
    const FoundFile* const original = snapshot_.at(name);
    if (original == nullptr || rules_.whole || found.version.size == 0) continue;
    const TrackedFile* const owner = owner_of(*original);
    const bool begun = owner != nullptr && owner->begun();
    // Of two new files the decompressed one is loaded, unless only the other is named.
    if (!begun && (!compressed || (found.named() && !original->named()))) continue;
    // A log that was compressed is followed by a new one under the old name, and a compressed one
    // may stay from the rotation before.
    if (compressed
            ? predates(found, *original) &&
                  !is_compressed_rotation(found, name, original->version, active_paths_, snapshot_)
            : owner->active_path == found.path && !has_same_time(found.version, original->version))
      continue;
    TRY_ASSIGN(const bool copy, decide_copy(verdict, *original));
    if (copy) return true;
  }
  return false;
}

/// Applies decide_copy() to a rotated file that is being compressed under another name: from a
/// temporary one, or straight into the next number.
Result<bool> IdentityDecision::decide_compressed_temporary(FoundVerdict& verdict,
                                                           const std::string& active_path) {
  const FoundFile& found = *verdict.file;
  if (rules_.whole || uncompressed_name(found.path) == found.path) return false;
  for (const std::size_t i : active_paths_.with(active_path)) {
    const FoundFile* const original = out_.tracked[i].at;
    const bool was_moved =
        original != nullptr && original != &found && original->path != active_path;
    if (!was_moved ||
        files_[i].progress == TrackedFile::Progress::kLeaving ||  // --after has renamed it.
        is_older(found.version, original->version))
      continue;
    // The previous generation's archive was created before the original got its number.
    const bool renumbered = is_renumbered_archive(found.path, original->path) &&
                            !is_before(birth_of(found.version), ctime_of(original->version));
    if (is_rotation_anywhere(original->path, active_path) && !renumbered) continue;
    TRY_ASSIGN(const bool copy, decide_copy(verdict, *original));
    if (copy) return true;
  }
  return false;
}

/// Decides about a file that is named as a rotation of one that is still at its active path, as
/// copytruncate makes it.
Result<bool> IdentityDecision::decide_rotated_copy(FoundVerdict& verdict,
                                                   const std::string& active_path) {
  const FoundFile& found = *verdict.file;
  const FoundFile* const original = snapshot_.at(active_path);
  const bool has_original = original != nullptr && original != &found;
  if (!has_original || rules_.whole || found.version.size == 0 ||
      !is_rotation_anywhere(found.path, active_path))
    return false;
  // A copy is younger than its original.
  if (is_before(birth_of(found.version), birth_of(original->version)) || predates(found, *original))
    return false;
  // logrotate has the log open for writing from before the copy until after the truncation.
  TRY_ASSIGN(const bool held_open, inspector_.is_being_written(*original));
  // A dated export is named like a rotation that keeps its extension.
  if (snapshot_.log_of(found.path) != nullptr && proven_log(found) == nullptr && !held_open &&
      !is_rotation_of(beside(found.path, active_path), active_path))
    return false;
  const TrackedFile* owner = owner_of(*original);
  if (owner != nullptr && (!owner->begun() || verdict_of(*owner).kind != Kind::kSame))
    owner = nullptr;
  if (owner != nullptr && is_before(found.version.modified_ns, owner->since_ns)) return false;
  TRY_ASSIGN(const auto copy,
             inspector_.as_copy(found, *original, owner != nullptr ? owner->stored.bytes : 0));
  if (copy && copy->compressor_done && copy->text.bytes == 0)
    return false;  // An empty log was rotated.
  TRY_ASSIGN(const bool written, inspector_.is_being_written(found));
  const bool older = is_older(found.version, original->version) && !written;
  if (copy && rules_.atomic_files && !held_open && !copytruncated_.contains(active_path)) {
    const bool changed = owner != nullptr && !original->version.has_same_text(owner->version);
    if (found.named() && !(changed && older)) {
      if (owner != nullptr && !older) verdict_of(*owner).copied = copy->text;
      verdict.reason = Why::kBeginsAlike;
      verdict.other = active_path;
      return false;
    }
    // The sender has made the atomic file from it, or after it.
    if (!found.named() && !rotated_.contains(active_path) &&
        !has_low_rotation_number(found, active_path) &&
        is_no_later(ctime_of(found.version), ctime_of(original->version)))
      return false;
  }
  if (owner == nullptr) {
    if (!copy) return false;
    const bool younger = is_older(original->version, found.version);
    if (written || younger) skip(found, Why::kCopy, active_path);
    verdict.reason = Why::kBeginsAlike;
    verdict.other = active_path;
    return written || younger;
  }
  // If the original was written after the copy and is no longer, it was truncated in between. If it
  // is longer, it has either grown on or begun anew with the same text, and nothing tells which. A
  // small copy that is new since the last scan then counts as the previous generation.
  const bool seen_before =
      is_older_copy(found.version, owner->version) && !is_compressed_log(found, *owner);
  const bool is_new_copy = copy && !seen_before && copy->text != owner->copied;
  const bool may_repeat = is_new_copy &&
                          copy->text.bytes >= std::max(owner->stored.bytes, owner->head.bytes) &&
                          copy->text.bytes <= kRepeatableBytes;
  if (copy && !(older && (copy->has_all_text || may_repeat))) {
    verdict_of(*owner).copied = copy->text;
    skip(found, older ? Why::kOutgrownCopy : Why::kCopy, active_path);
    return true;
  }
  if (seen_before) return false;
  TRY_ASSIGN(const bool continues, holds_text(found, *owner, false, inspector_));
  if (!continues) return false;
  if (original->version.has_same_text(owner->version)) {
    verdict.reason = Why::kBeginsAlike;
    verdict.other = active_path;
    return false;
  }
  // The file at its active path was truncated, and has begun anew with the same text.
  owners_.erase(original);
  continue_in(*owner, found, Reason::kRotation);
  verdict_of(*owner).loss = Loss::kOverwritten;
  lost_by_head_[owner->head] = owner;
  remember_rotation(*owner);
  unknown_.push_back(original);
  return true;
}

bool IdentityDecision::is_unseen_rotation(const FoundVerdict& verdict,
                                          const std::string& active_path) {
  if (!rules_.since_ns || verdict.file->naming == FoundFile::Naming::kExcluded) return false;
  if (rules_.atomic_files && !rotated_.contains(active_path)) return false;
  const std::int64_t since_ns =
      verdict.relative != nullptr ? verdict.relative->since_ns : *rules_.since_ns;
  // A file with nothing stored may have been copied and truncated without a trace.
  const auto stayed = [&](std::size_t i) {
    const FoundFile* const at = out_.tracked[i].at;
    return at != nullptr && at->path == active_path && files_[i].stored.bytes > 0;
  };
  const auto same_log = active_paths_.with(active_path);
  return is_no_later(since_ns, verdict.file->version.modified_ns) &&
         (same_log.empty() || !std::ranges::all_of(same_log, stayed));
}

void IdentityDecision::report_if_possible_rotation(const FoundFile& found) {
  if (!rules_.since_ns || found.naming == FoundFile::Naming::kExcluded) return;
  const std::string_view name = base_name(found.path);
  const Why why = rules_.atomic_files ? Why::kSimilar : Why::kPossibleRotation;
  for (std::string_view stem = found.path; stem.size() > found.path.size() - name.size();
       stem.remove_suffix(1))
    if (const auto left = vacated_.find(stem);
        left != vacated_.end() && !is_older(found.version, left->second->version) &&
        verdict_of(*left->second).kind != Kind::kReplaced &&
        name.find_first_of("0123456789") != std::string_view::npos)
      return skip(
          found,
          is_unreadable_rotation(found, left->second->active_path) ? Why::kPossibleRotation : why,
          left->second->active_path);
  if (is_before(found.version.modified_ns, rules_.report_since_ns)) return;
  // It may be compressed in a way that spool cannot read.
  for (const std::string_view path : {std::string_view(found.path), stem_of(found.path)})
    for (const std::string& active_path : rotation_bases(path))
      if (found.naming == FoundFile::Naming::kRotationOfMatch ||
          snapshot_.named(active_path) != nullptr)
        return skip(found, why, active_path);
}

/// Returns the atomic file that has left a log that is still in use, and whose text is back in this
/// rotation, as after a time in an archive that spool cannot read. Returns null if there is none.
Result<const TrackedFile*> IdentityDecision::find_returned(const FoundFile& found) {
  const TrackedFile* const none = nullptr;
  if (!rules_.atomic_files || owner_of(found) != nullptr) return none;
  const auto is_there = [&](std::size_t i) { return out_.tracked[i].at != nullptr; };
  for (const LostFile* lost : lost_relatives(found)) {
    if (!was_seen_gone(*lost->file) || verdict_of(*lost->file).kind != Kind::kLost ||
        !is_rotation_anywhere(uncompressed_name(found.path), lost->active_path) ||
        std::ranges::none_of(active_paths_.with(lost->active_path), is_there))
      continue;
    TRY_ASSIGN(const bool holds, holds_text(found, *lost->file, rules_.whole, inspector_));
    if (holds) return lost->file;
  }
  return none;
}

Result<void> IdentityDecision::remember_likeness(FoundVerdict& verdict) {
  if (verdict.reason != Why::kNone) return {};
  TRY_ASSIGN(const TrackedFile* alike, find_returned(*verdict.file));
  if (lost_by_head_.empty() && alike == nullptr) return {};
  TRY_ASSIGN(const std::string_view start,
             inspector_.start(*verdict.file, TrackedFile::kHeadBytes));
  TextChecksum head;
  for (auto next = lost_by_head_.lower_bound({1, 0});
       next != lost_by_head_.end() && next->first.bytes <= std::ssize(start);
       next = lost_by_head_.lower_bound({head.bytes + 1, 0})) {
    head.extend(start.substr(static_cast<std::size_t>(head.bytes),
                             static_cast<std::size_t>(next->first.bytes - head.bytes)));
    if (const auto same = lost_by_head_.find(head); same != lost_by_head_.end())
      alike = same->second;
  }
  for (const LostFile* lost : lost_relatives(*verdict.file))
    if (verdict_of(*lost->file).kind == Kind::kLost && !lost->file->gone() &&
        verdict.file->path != lost->active_path && lost->file->lead.begins(start))
      alike = lost->file;
  if (alike == nullptr) return {};
  verdict.reason = Why::kBeginsAlike;
  verdict.other = alike->path;
  return {};
}

Result<void> IdentityDecision::decide_unknown(const FoundFile& found) {
  if (is_backup(found)) {
    if (found.named()) skip(found, Why::kBackup, std::string(backup_base(found.path)));
    return {};
  }
  if (found.version.size == 0 && proven_log(found) != nullptr) return {};
  FoundVerdict verdict = find_family(found);
  TRY_ASSIGN(const bool waits, must_wait(found));
  if (waits && verdict.tracked) verdict_of(*owner_of(found)).kind = Kind::kWaiting;
  if (verdict.named == nullptr && verdict.relative == nullptr) {
    if (!verdict.tracked) report_if_possible_rotation(found);
    return {};
  }
  if (waits) {
    verdict.kind = FoundVerdict::Kind::kWaiting;
    out_.found.push_back(std::move(verdict));
    return {};
  }
  const std::string& active_path =
      verdict.named != nullptr ? verdict.named->active_path : verdict.relative->active_path;
  const bool loads = found.named() || verdict.tracked || is_unseen_rotation(verdict, active_path);
  if (loads) {
    TRY_ASSIGN(const bool compressed, decide_compressed_copy(verdict));
    if (compressed) return {};
    TRY_ASSIGN(const bool compressed_temporary, decide_compressed_temporary(verdict, active_path));
    if (compressed_temporary) return {};
  }
  if (verdict.reason == Why::kNone && (rules_.since_ns || found.named())) {
    const std::string* const log = snapshot_.log_of(found.path);
    TRY_ASSIGN(const bool decided,
               decide_rotated_copy(verdict, log != nullptr ? *log : active_path));
    if (decided) return {};
  }
  if (loads) {
    TRY(remember_likeness(verdict));
    out_.found.push_back(std::move(verdict));
  } else if (!rules_.atomic_files || rotated_.contains(active_path)) {
    report_if_possible_rotation(found);
  } else if (found.naming != FoundFile::Naming::kExcluded) {
    const TrackedFile* returned = nullptr;
    if (has_low_rotation_number(found, active_path) &&
        !is_before(ctime_of(found.version), rules_.report_since_ns)) {
      TRY_ASSIGN(returned, find_returned(found));
    }
    skip(found, returned != nullptr ? Why::kPossibleRotation : Why::kSimilar, active_path);
  }
  return {};
}

/// No file continues two entries, and no entry that has text loses its file without a verdict.
void IdentityDecision::check_invariants() const {
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const TrackedVerdict& verdict = out_.tracked[i];
    const bool placed = verdict.kind == Kind::kSame || verdict.kind == Kind::kContinued ||
                        verdict.kind == Kind::kWaiting;
    CHECK(placed == (verdict.at != nullptr));
    CHECK(!placed || owner_of(*verdict.at) == &files_[i]);
    CHECK((verdict.kind == Kind::kContinued) == (verdict.reason != Reason::kNone));
    CHECK(!files_[i].begun() || (verdict.kind != Kind::kDropped && verdict.kind != Kind::kWaiting));
    CHECK(verdict.kind != Kind::kUnobserved || !files_[i].in_scope());
  }
  for (const FoundVerdict& verdict : out_.found)
    CHECK(verdict.tracked == (owner_of(*verdict.file) != nullptr));
}

Result<Identities> decide_identities(const std::vector<TrackedFile>& files,
                                     const ActivePathIndex& active_paths,
                                     const FileSnapshot& snapshot, const IdentityRules& rules,
                                     FileInspector& inspector) {
  return IdentityDecision(files, active_paths, snapshot, rules, inspector).run();
}

}  // namespace spool
