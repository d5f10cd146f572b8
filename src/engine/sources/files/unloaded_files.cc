#include "engine/sources/files/unloaded_files.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/user_file.h"
#include "base/shell_words.h"
#include "engine/sources/files/file_checkpoint.h"
#include "engine/sources/files/rotation_rules.h"
#include "format/values.h"
#include "io/atomic_file.h"
#include "io/posix_fs.h"
#include "io/umask.h"

namespace spool {
namespace {

constexpr std::uint32_t kSeenMode = 0644;
constexpr std::int64_t kSeenHeadBytes = 4096;

Result<TextChecksum> read_head(const TrackedFile& file, std::int64_t bytes,
                               const FileText::Decoding& decoding = {true}) {
  TRY_ASSIGN(const auto open, OpenFile::open(file.path, file.version.id));
  TRY_ASSIGN(FileText text, FileText::open(*open, decoding));
  TRY_ASSIGN(const std::string start, text.start(static_cast<std::size_t>(bytes)));
  return TextChecksum::of(start);
}

TrackedFile seen_at(const std::string& path) {
  TrackedFile out;
  out.active_path = out.path = path;
  out.version = version_of(path).value_or(FileVersion());
  return out;
}

/// Returns whether `now` may have all the text of `seen`: as that file, a replacement, or a rotated
/// copy.
bool may_hold(const TrackedFile& now, const TrackedFile& seen,
              const FileText::Decoding& decoding = {true}) {
  if (now.version.id == FileId()) return false;
  const bool same_time = has_same_time(now.version, seen.version);
  const bool related = now.path == seen.path || now.active_path == seen.active_path ||
                       (same_time && is_named_like(now.path, seen.active_path));
  if (now.version.id != seen.version.id) {
    if (same_time && (stem_of(seen.path) == now.path || stem_of(now.path) == seen.path))
      return true;
    // Without a head, only the time tells a copy from the next file of that name.
    const bool time_disproves =
        !same_time && (now.path == seen.path || is_older(now.version, seen.version));
    if (!related || (seen.head.bytes == 0 && time_disproves)) return false;
    if (same_time && now.path != seen.path && !now.begun() && is_archive_name(now.path))
      return true;
  }
  const bool compressed = now.path != seen.path && (uncompressed_name(now.path) != now.path ||
                                                    uncompressed_name(seen.path) != seen.path);
  return (compressed || now.version.size >= seen.version.size) &&
         read_head(now, seen.head.bytes, decoding).value_or(seen.head) == seen.head;
}

/// Finds the tracked files that share the identity or the name of a seen one. Borrows them.
class SeenRelatives {
 public:
  explicit SeenRelatives(const std::vector<TrackedFile>& files) {
    for (const TrackedFile& f : files) {
      by_id_.emplace(f.version.id, &f);
      by_name_.emplace(f.active_path, &f);
      if (f.path != f.active_path) by_name_.emplace(f.path, &f);
    }
  }
  [[nodiscard]] bool any_of(const TrackedFile& seen, const auto& test) const {
    const auto any = [&](const auto& range) {
      return std::any_of(range.first, range.second, [&](const auto& f) { return test(*f.second); });
    };
    return any(by_id_.equal_range(seen.version.id)) ||
           any(by_name_.equal_range(seen.active_path)) ||
           any(by_name_.equal_range(stem_of(seen.path)));
  }

 private:
  std::multimap<FileId, const TrackedFile*> by_id_;
  std::multimap<std::string_view, const TrackedFile*> by_name_;
};

/// Returns whether the text is stored, or the tracker itself would report its loss.
bool is_known(const TrackedFile& seen, const SeenRelatives& tracked) {
  return tracked.any_of(seen, [&](const TrackedFile& f) {
    // A resaved file is refused in every run, and may be corrected in any way.
    if (f.is_half_loaded() && f.place == TrackedFile::Place::kReplaced) return true;
    if (f.version.id != seen.version.id)  // It may be a copy.
      return f.all_stored() && has_same_time(seen.version, f.version) &&
             (seen.path == f.path ? seen.version.size == f.version.size
                                  : is_rotation_of(seen.path, f.active_path));
    const bool is_later = is_before(ctime_of(seen.version), ctime_of(f.version));
    // A run that --strict has stopped for the loss has saved the text that took its place.
    if (!f.all_stored()) return !f.gone() && f.version.size > 0 && !is_later;
    return f.version.size == seen.version.size || is_later;
  });
}

Result<void> lose_seen(const FileTracker& tracker, const TrackedFile& seen) {
  if (seen.stored.bytes > 0)
    return tracker.report_lost_text(
        fmt::format("'{}' {}; what was loaded from it since the backup is lost", seen.path,
                    version_of(seen.path) ? "was truncated or replaced" : "is gone"),
        {"if you have a copy, put it back"});
  const bool exists = version_of(seen.path).has_value();
  std::string what =
      fmt::format("'{}' {}; the text that could not be loaded from it earlier is lost", seen.path,
                  exists ? "was truncated or replaced" : "is gone");
  return exists ? tracker.report_lost_text(std::move(what))
                : tracker.report_deleted_text(seen, std::move(what));
}

bool is_unsettled(const TrackedFile& file, std::int64_t settle_ms) {
  const auto open = OpenFile::open(file.path, file.version.id);
  return open && !check_settle_status(**open, file.version, LastChange::of(file.version), settle_ms)
                      .finished();
}

}  // namespace

UnloadedFiles::UnloadedFiles(const ResumeOptions& resume)
    : fs_(resume.fs != nullptr ? resume.fs : &posix_fs()),
      path_(behind_links(resume.path) + kSeenSuffix) {}

Result<UnloadedFiles> UnloadedFiles::read(const ResumeOptions& resume,
                                          const std::vector<TrackedFile>& tracked) {
  UnloadedFiles out(resume);
  if (!out.fs_->stat(out.path_)) return out;
  TRY_ASSIGN(const std::string text, read_file(*out.fs_, out.path_));
  const auto unusable = fail(
      Errc::kConflict, fmt::format("'{}' was written by a newer spool, or is damaged", out.path_),
      {"it only serves to report lost files; to go on without it, run: rm " +
       shell_word(out.path_)});
  const auto body = version_1_body(text, "seen", out.path_);
  if (!body) return unusable;
  const SeenRelatives relatives(tracked);
  for (const std::string_view line : split(*body, '\n')) {
    if (line.empty()) continue;
    const auto file = TrackedFile::from_note(std::string(line));
    if (!file) return unusable;
    if (is_known(*file, relatives)) {
      out.changed_ = true;
    } else {
      out.files_.emplace(file->path, *file);
    }
  }
  return out;
}

void UnloadedFiles::add(const TrackedFile& file) {
  auto [at, end] = files_.equal_range(file.path);
  if (std::any_of(at, end, [&](const auto& f) {
        return f.second.version == file.version && f.second.hold == file.hold;
      }))
    return;
  while (at != end)
    at = may_hold(file, at->second) ? files_.erase(at) : std::next(at);
  files_.emplace(file.path, file)->second.head =
      read_head(file, kSeenHeadBytes).value_or(TextChecksum());
  changed_ = true;
}

Result<void> UnloadedFiles::remember_after_failure(const FileOptions& options,
                                                   const ResumeOptions& resume,
                                                   std::optional<Error>& unsaved) {
  Fs& fs = *UnloadedFiles(resume).fs_;
  TRY(check_replaceable(resume.path));
  const auto lock = fs.open(resume.path, OpenMode::kReadWrite, kSeenMode);
  if (lock && !(*lock)->try_lock(LockKind::kExclusive, 0, 0).value_or(false)) return {};
  TRY_ASSIGN(const auto state, ResumeFile::read(fs, resume.path, resume.kind));
  const auto saved =
      state ? FileCheckpoint::parse(state->done.input.notes) : FileCheckpoint::Saved();
  if (!saved || (options.skip_existing && !saved->times)) return {};
  TRY_ASSIGN(UnloadedFiles seen, read(resume, saved->files));
  FileFinder finder({options.files, options.excluded, resume.path, true, Reporter()});
  TRY_ASSIGN(const FileSnapshot snapshot, finder.find(saved->files, false));
  const SeenRelatives relatives(saved->files);
  for (const FoundFiles* files : {&snapshot.found, &snapshot.absent})
    for (const auto& [path, found] : *files) {
      if (!found.named() || (!found.literal && is_backup_of(path, backup_base(path)))) continue;
      TrackedFile file = seen_at(path);
      file.active_path = found.active_path;
      if (file.active_path != path) file.place = TrackedFile::Place::kRotated;
      if (file.version.size == 0 || is_known(file, relatives)) continue;
      if (options.settle_ms && is_unsettled(file, *options.settle_ms))
        file.hold = TrackedFile::Hold::kUnsettled;
      seen.add(file);
    }
  // Without its folder there is no job.
  if (const auto written = seen.save(); !written && written.error().code != Errc::kNotFound)
    unsaved = written.error();
  return {};
}

Result<void> UnloadedFiles::remember_before_going_back(const ResumeOptions& resume,
                                                       const InputProgress& from,
                                                       const InputProgress& to) {
  const auto later = FileCheckpoint::parse(from.notes).value_or(FileCheckpoint::Saved());
  const auto restored = FileCheckpoint::parse(to.notes).value_or(FileCheckpoint::Saved());
  std::map<std::int32_t, TextChecksum> in_backup;
  for (const TrackedFile& file : restored.files)
    in_backup[file.source] = file.stored;
  TRY_ASSIGN(UnloadedFiles seen, read(resume, restored.files));
  for (const TrackedFile& file : later.files) {
    const bool is_saved =
        file.stored.bytes == 0 ? !file.begun() : file.stored == in_backup[file.source];
    if (is_saved) continue;
    seen.files_.emplace(file.path, file);
    seen.changed_ = true;
  }
  return seen.save();
}

Result<void> UnloadedFiles::review(FileTracker& tracker) {
  if (files_.empty() && tracker.unreadable_paths().empty()) return {};
  const SeenRelatives relatives(tracker.files());
  for (auto at = files_.begin(); at != files_.end();) {
    const TrackedFile& seen = at->second;
    const auto has_it = [&](const TrackedFile& f) {
      const bool is_readable = f.in_scope() && (!f.gone() || f.open);
      // The head of a file that was once tracked is that of its converted text.
      return is_readable && (may_hold(f, seen) || may_hold(f, seen, tracker.decoding(f)));
    };
    if (!relatives.any_of(seen, has_it) && std::ranges::none_of(tracker.files(), has_it)) {
      const auto is_at = [&](const std::string& path) { return may_hold(seen_at(path), seen); };
      const bool in_place = is_at(seen.path);
      if (in_place && tracker.unreadable_paths().contains(seen.path)) {
        ++at;
        continue;
      }
      // A readable file that is not tracked is a copy, or no longer among the arguments.
      if (!in_place && std::ranges::none_of(tracker.unreadable_paths(), is_at))
        TRY(lose_seen(tracker, seen));
    }
    at = files_.erase(at);
    changed_ = true;
  }
  for (const std::string& path : tracker.unreadable_paths())
    if (const TrackedFile file = seen_at(path); file.version.size > 0 && !is_known(file, relatives))
      add(file);
  return {};
}

Result<void> UnloadedFiles::review_missing(const FileTracker& tracker) {
  for (auto at = files_.begin(); at != files_.end();) {
    const TrackedFile& seen = at->second;
    bool has_trace = version_of(seen.path).has_value();
    if (!has_trace)
      list_folder(folder_name(seen.path), [&](const std::string& path, std::uint64_t) {
        has_trace = has_trace || may_hold(seen_at(path), seen);
      });
    if (!has_trace) TRY(lose_seen(tracker, seen));
    changed_ = changed_ || !has_trace;
    at = has_trace ? std::next(at) : files_.erase(at);
  }
  return save();
}

Result<void> UnloadedFiles::save() {
  if (!std::exchange(changed_, false)) return {};
  if (files_.empty()) return fs_->stat(path_) ? fs_->unlink(path_) : Result<void>();
  std::string text = "spool seen 1\n";
  for (const auto& [path, file] : files_)
    text += file.note() + '\n';
  return replace_file(*fs_, path_, with_checksum(std::move(text)), under_umask(kSeenMode),
                      Durability::kNamed);
}

}  // namespace spool
