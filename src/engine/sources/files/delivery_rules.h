#pragma once
/// Tells real rotations from look-alikes for `spool produce --resume --transaction`. When a new
/// file counts as the rotation of a known one, spool skips the text that is already stored. A wrong
/// match would lose records, so decide_identities() applies these extra tests first.
///
/// Atomic files are mostly uploads, not logs. Dated copies, temporary files and second downloads
/// are named like rotations, and may begin with the same text, so a name is not enough. Below, a
/// TrackedFile is known from earlier scans, and `found` is a file that the latest scan has listed.

#include "engine/sources/files/rotation_rules.h"

namespace spool {

/// Returns whether a scan has found the file missing, and the command's arguments still cover it. A
/// later file of the same name is then a new upload.
[[nodiscard]] bool was_seen_gone(const TrackedFile& file);
/// Returns whether `found` is named as a rotation of `active_path` with a number of at most 9
/// (kFirstRotationsMax), as in app.log.1. A larger number may be a date or a process ID.
[[nodiscard]] bool has_low_rotation_number(const FoundFile& found, std::string_view active_path);
/// Returns whether `found` is named as a rotation in xz, bzip2, lz4 or zip, which spool cannot
/// read.
[[nodiscard]] bool is_unreadable_rotation(const FoundFile& found, std::string_view active_path);
/// Returns whether names and file times allow reading to continue in `found`, now that the tracked
/// file `lost` is missing. If so, the caller compares the text. For example, the result is false if
/// no argument matches `found` and it last changed before `lost` was created: the sender has then
/// made `lost` from `found`.
///
/// `loss` says whether `lost` has vanished or was overwritten. `reason` is the relation that the
/// two names suggest, such as a rotation.
[[nodiscard]] bool may_continue_atomic_file(const LostFile& lost, TrackedVerdict::Loss loss,
                                            const FoundFile& found, TrackedVerdict::Reason reason);
/// Returns whether `found`, which is named as a rotation, was made from `file` by compression or by
/// copytruncate (logrotate copies the log and then empties it). Use it when no text of `file` is
/// stored to compare with, because `file` was empty or open for writing. It relies mainly on times
/// and the first bytes.
///
/// `verdict.at` is where this scan has found `file`, or null. Fails if `inspector` cannot read a
/// file.
[[nodiscard]] Result<bool> is_rotation_of_unread(const TrackedFile& file,
                                                 const TrackedVerdict& verdict,
                                                 const FoundFile& found, FileInspector& inspector);
/// Returns whether `log` existed when `copy` was created, and was written afterwards. That is the
/// sign of a rotation by copytruncate.
[[nodiscard]] bool has_outlived(const FileVersion& log, const FileVersion& copy);

}  // namespace spool
