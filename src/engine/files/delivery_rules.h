#pragma once
/// Tells real rotations from look-alikes for `spool produce --resume --transaction`. Text that is
/// stored is skipped in a rotation, so decide_identities() applies these extra tests before it
/// treats a new file as the rotation of a tracked one.
///
/// Atomic files are mostly uploads, not logs. Dated copies, temporary files and second downloads
/// are named like rotations, and may begin with the same text, so a name is not enough. A
/// TrackedFile is known from earlier scans, and a FoundFile comes from the latest one.

#include "engine/files/rotation_rules.h"

namespace spool {

/// Returns whether a scan found the file gone while the command's arguments matched it. A later
/// file of the same name is then new.
[[nodiscard]] bool was_seen_gone(const TrackedFile& file);
/// Returns whether `found` is named as a rotation with a number of at most 9 (kFirstRotationsMax),
/// as in app.log.1. A larger number may be a date or a process ID.
[[nodiscard]] bool has_low_rotation_number(const FoundFile& found, std::string_view active_path);
/// Returns whether `found` is named as a rotation in xz, bzip2, lz4 or zip, which spool cannot
/// read.
[[nodiscard]] bool is_unreadable_rotation(const FoundFile& found, std::string_view active_path);
/// Returns whether the file times allow `found` to hold the text of the tracked file `lost`. `loss`
/// says whether `lost` has vanished or was overwritten. `reason` is the relation that the two names
/// suggest, such as a rotation. For example, the result is false if no argument matches `found` and
/// it last changed before `lost` was created: the sender has then made `lost` from `found`.
[[nodiscard]] bool may_continue_atomic_file(const LostFile& lost, TrackedVerdict::Loss loss,
                                            const FoundFile& found, TrackedVerdict::Reason reason);
/// Returns whether `found`, which is named as a rotation, was made from `file` by compression or by
/// copytruncate (logrotate copies the log and then empties it). Use it if nothing of `file` is
/// stored, because the file was empty or open for writing. With no stored text to compare, it
/// relies mainly on times and the first bytes. `verdict` says where this scan has found `file`.
/// Fails if `inspector` cannot read a file.
[[nodiscard]] Result<bool> is_rotation_of_unread(const TrackedFile& file,
                                                 const TrackedVerdict& verdict,
                                                 const FoundFile& found, FileInspector& inspector);
/// Returns whether `log` existed when `copy` was created and was written afterwards, as with
/// copytruncate.
[[nodiscard]] bool has_outlived(const FileVersion& log, const FileVersion& copy);

}  // namespace spool
