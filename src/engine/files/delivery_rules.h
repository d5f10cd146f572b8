#pragma once
/// What decide_identities() requires before it treats a delivery as a rotating log. Dated copies,
/// temporary files and second downloads are named like rotations, and may begin with the same text.

#include "engine/files/rotation_rules.h"

namespace spool {

/// Whether a run has seen it gone, so that a later file of its name is new.
[[nodiscard]] bool has_left(const TrackedFile& delivery);
/// Whether it has a low number, as rotators give first, and not a date or a process ID.
[[nodiscard]] bool has_first_numbers(const FoundFile& found, std::string_view home);
/// Whether it is a rotation in a compressed format that spool cannot read.
[[nodiscard]] bool is_unreadable_rotation(const FoundFile& found, std::string_view home);
/// Narrows a `reason` that the names have proposed.
[[nodiscard]] bool may_continue_delivery(const LostFile& lost, TrackedVerdict::Loss loss,
                                         const FoundFile& found, TrackedVerdict::Reason reason);
/// For a file of which nothing is stored, because it was empty or open for writing: whether
/// `found`, which has the name of a rotation, was made from it by copytruncate or compression.
[[nodiscard]] Result<bool> is_rotation_of_unread(const TrackedFile& file,
                                                 const TrackedVerdict& verdict,
                                                 const FoundFile& found, FileInspector& evidence);
/// Whether `log` was there before `copy` and was written afterwards, as with copytruncate.
[[nodiscard]] bool has_outlived(const FileVersion& log, const FileVersion& copy);

}  // namespace spool
