#include "engine/files/delivery_rules.h"

#include "engine/files/file_names.h"

namespace spool {

bool has_left(const TrackedFile& delivery) {
  // Without wanted(), the job may have been moved.
  return delivery.gone() && delivery.wanted();
}

bool has_first_numbers(const FoundFile& found, std::string_view home) {
  const auto number = rotation_number(beside(found.path, home), home);
  return number && *number <= kFirstRotationsMax;
}

bool is_unreadable_rotation(const FoundFile& found, std::string_view home) {
  for (const std::string_view suffix : {".xz", ".bz2", ".lz4", ".zip"})
    if (found.path.ends_with(suffix)) return is_rotation_name(stem_of(found.path), home);
  return false;
}

bool may_continue_delivery(const LostFile& lost, TrackedVerdict::Loss loss, const FoundFile& found,
                           TrackedVerdict::Reason reason) {
  using Reason = TrackedVerdict::Reason;
  const TrackedFile& file = *lost.file;
  if (has_left(file)) return reason == Reason::kRotation;  // which has its mtime
  if (!lost.was_at_home() || (reason != Reason::kRotation && reason != Reason::kPacked))
    return true;
  // The sender made the delivery from that file.
  if (!found.named() && is_before(ctime_of(found.version), birth_of(file.version))) return false;
  if (reason == Reason::kPacked || unpacked_name(found.path) != found.path) return true;
  if (!found.named() && !has_first_numbers(found, lost.home) &&
      is_before(ctime_of(found.version), ctime_of(file.version)))
    return false;
  // A rename within a folder would have kept the inode.
  return loss == TrackedVerdict::Loss::kOverwritten || has_same_time(found.version, file.version) ||
         folder_name(found.path) != folder_name(file.home) ||
         (!found.named() && has_first_numbers(found, lost.home));
}

Result<bool> is_rotation_of_unread(const TrackedFile& file, const TrackedVerdict& verdict,
                                   const FoundFile& found, FileInspector& evidence) {
  const FoundFile* const now = verdict.at;
  if (now == nullptr ? unpacked_name(found.path) == found.path
                     : now->path != file.home || now->version.has_same_text(file.version))
    return false;
  if (is_before(birth_of(found.version), birth_of(file.version))) return false;
  const bool shrunk = now != nullptr && now->version.size < file.version.size;
  if (shrunk) {
    // The last look may have fallen between the copy and the truncation of a busy log.
    TRY_ASSIGN(const bool busy, evidence.is_being_written(*now));
    if (busy) return true;
  }
  if ((is_older_copy(found.version, file.version) &&
       (now == nullptr || !is_packed_log(found, file))) ||
      is_before(ctime_of(found.version), ctime_of(file.version)))
    return false;
  TRY_ASSIGN(const std::string_view start, evidence.start(found, file.lead.bytes));
  if (!file.lead.begins(start)) return false;
  if (now == nullptr) return true;
  const bool is_plain = unpacked_name(found.path) == found.path;
  if (is_plain && is_older(now->version, found.version)) return false;
  if (has_first_numbers(found, file.home)) return true;
  TRY_ASSIGN(const auto copy, evidence.as_copy(found, *now, 0));
  // A log that its daemon has open may have begun anew with the same text.
  return copy ? evidence.is_being_written(*now) : Result<bool>(true);
}

bool has_outlived(const FileVersion& log, const FileVersion& copy) {
  return is_no_later(birth_of(log), birth_of(copy)) && is_before(birth_of(copy), log.modified_ns);
}

}  // namespace spool
