#pragma once
/// Tells the resume file that the last run saved from one that was restored or copied. That decides
/// whether to warn where the target no longer shows who has written to it.
///
/// An extended attribute has a hash of the contents, the inode and its birth time.

#include "backend/resume_file.h"

namespace spool {

/// Among the keys of a resume file: its writer sets the attribute, which older releases did not.
inline constexpr const char* kMarkedFact = "marked";

/// For the file at `path`, which has this text and is about to become the resume file.
void mark_as_original(const ResumeOptions& options, const std::string& path, std::string_view text);
/// False if that cannot be told, as on a file system without extended attributes.
[[nodiscard]] bool may_be_copy(const ResumeOptions& options);
/// Records that followed the checkpoint are gone, and there is reason to doubt the file.
void warn_of_removed_records(const ResumeFile& file, const std::string& topic);

}  // namespace spool
