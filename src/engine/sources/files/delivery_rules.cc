#include "engine/sources/files/delivery_rules.h"

#include "engine/sources/files/file_names.h"

namespace spool {

bool was_seen_gone(const TrackedFile& file) {
  // A file that no argument covers may only seem gone, because the job was moved.
  return file.gone() && file.in_scope();
}

bool has_low_rotation_number(const FoundFile& found, std::string_view active_path) {
  const auto number = rotation_number(beside(found.path, active_path), active_path);
  return number && *number <= kFirstRotationsMax;
}

bool is_unreadable_rotation(const FoundFile& found, std::string_view active_path) {
  for (const std::string_view suffix : {".xz", ".bz2", ".lz4", ".zip"})
    if (found.path.ends_with(suffix)) return is_rotation_name(stem_of(found.path), active_path);
  return false;
}

bool may_continue_atomic_file(const LostFile& lost, TrackedVerdict::Loss loss,
                              const FoundFile& found, TrackedVerdict::Reason reason) {
  using Reason = TrackedVerdict::Reason;
  const TrackedFile& file = *lost.file;
  if (was_seen_gone(file)) return reason == Reason::kRotation;  // A rotation has the same mtime.
  if (!lost.was_at_active_path() || (reason != Reason::kRotation && reason != Reason::kCompressed))
    return true;
  // The sender made the tracked file from the found one.
  if (!found.named() && is_before(ctime_of(found.version), birth_of(file.version))) return false;
  if (reason == Reason::kCompressed || uncompressed_name(found.path) != found.path) return true;
  if (!found.named() && !has_low_rotation_number(found, lost.active_path) &&
      is_before(ctime_of(found.version), ctime_of(file.version)))
    return false;
  // A rename within a folder would have kept the inode, so `found` must be a copy.
  const bool looks_copied = loss == TrackedVerdict::Loss::kOverwritten ||
                            has_same_time(found.version, file.version) ||
                            folder_name(found.path) != folder_name(file.active_path);
  return looks_copied || (!found.named() && has_low_rotation_number(found, lost.active_path));
}

Result<bool> is_rotation_of_unread(const TrackedFile& file, const TrackedVerdict& verdict,
                                   const FoundFile& found, FileInspector& inspector) {
  const FoundFile* const now = verdict.at;
  if (now == nullptr ? uncompressed_name(found.path) == found.path
                     : now->path != file.active_path || now->version.has_same_text(file.version))
    return false;
  if (is_before(birth_of(found.version), birth_of(file.version))) return false;
  const bool shrunk = now != nullptr && now->version.size < file.version.size;
  if (shrunk) {
    // The last scan may have fallen between the copy and the truncation of a busy log.
    TRY_ASSIGN(const bool busy, inspector.is_being_written(*now));
    if (busy) return true;
  }
  if ((is_older_copy(found.version, file.version) &&
       (now == nullptr || !is_compressed_log(found, file))) ||
      is_before(ctime_of(found.version), ctime_of(file.version)))
    return false;
  TRY_ASSIGN(const std::string_view start, inspector.start(found, file.lead.bytes));
  if (!file.lead.begins(start)) return false;
  if (now == nullptr) return true;
  const bool is_plain = uncompressed_name(found.path) == found.path;
  if (is_plain && is_older(now->version, found.version)) return false;
  if (has_low_rotation_number(found, file.active_path)) return true;
  TRY_ASSIGN(const auto copy, inspector.as_copy(found, *now, 0));
  // A log that its daemon has open may have begun anew with the same text.
  return copy ? inspector.is_being_written(*now) : Result<bool>(true);
}

bool has_outlived(const FileVersion& log, const FileVersion& copy) {
  return is_no_later(birth_of(log), birth_of(copy)) && is_before(birth_of(copy), log.modified_ns);
}

}  // namespace spool
