#pragma once
/// Extra tests that decide_identities() applies with `spool produce --resume --transaction`, before
/// it treats a new file as the rotation of a tracked one, and so skips the text that is stored.
///
/// Such atomic files are mostly uploads, not logs. Dated copies, temporary files and second
/// downloads are named like rotations, and may begin with the same text, so a name is not enough.
/// `active_path` is the path of a log before rotation, and a FoundFile comes from the latest scan.

#include "engine/files/rotation_rules.h"

namespace spool {

/// Returns whether a scan whose arguments cover the file has found it gone, so that a later file
/// of the same name is new.
[[nodiscard]] bool was_seen_gone(const TrackedFile& file);
/// Returns whether `found` is named as a rotation with a number of at most kFirstRotationsMax, as
/// in app.log.1. A larger number may be a date or a process ID.
[[nodiscard]] bool has_low_rotation_number(const FoundFile& found, std::string_view active_path);
/// Returns whether `found` is named as a rotation in xz, bzip2, lz4 or zip, which spool cannot
/// read.
[[nodiscard]] bool is_unreadable_rotation(const FoundFile& found, std::string_view active_path);
/// Returns whether `found` may hold the text of the tracked file `lost`, which has vanished or was
/// overwritten (`loss`). `reason` is the relation that their names suggest, and this tests it
/// against their times. For example, a file that no argument matches, and that last changed before
/// the tracked file was created, is the sender's source and not a rotation.
[[nodiscard]] bool may_continue_atomic_file(const LostFile& lost, TrackedVerdict::Loss loss,
                                            const FoundFile& found, TrackedVerdict::Reason reason);
/// Returns whether `found`, which is named as a rotation, was made from `file` by copytruncate or
/// compression. It serves a file of which nothing is stored, because it was empty or open for
/// writing, so it compares only times and the first bytes. Fails if `inspector` cannot read a file.
[[nodiscard]] Result<bool> is_rotation_of_unread(const TrackedFile& file,
                                                 const TrackedVerdict& verdict,
                                                 const FoundFile& found, FileInspector& inspector);
/// Returns whether `log` existed when `copy` was created and was written afterwards, as with
/// copytruncate.
[[nodiscard]] bool has_outlived(const FileVersion& log, const FileVersion& copy);

}  // namespace spool
