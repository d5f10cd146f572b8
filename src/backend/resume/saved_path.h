#pragma once
/// A resume file saves its own absolute path, so that a copy of the file can be told from the
/// original. The path is one word among the keys of the advice that the job has printed.

#include <set>
#include <string>

#include "backend/resume/resume_file.h"

namespace spool {

[[nodiscard]] std::string saved_path_word(const std::string& path);
/// Removes that word from `words`. Returns its path, or an empty string if there is none.
[[nodiscard]] std::string take_saved_path(std::set<std::string>& words);
/// Returns whether `path` has another resume file of the same job as `file`, which is open as
/// `opened`. A path that leads to `file` through a link or a mount does not count.
[[nodiscard]] bool holds_same_job(const std::string& path, const ResumeFile& file, File& opened);
/// Returns the saved path of the resume file of `options` if that holds the same job, or else an
/// empty string. It takes no lock, and leaves errors to ResumeFile::open().
[[nodiscard]] std::string original_of_copy(const ResumeOptions& options);

}  // namespace spool
