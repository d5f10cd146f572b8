#include "backend/resume/other_job.h"

#include <filesystem>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "io/posix_fs.h"

namespace spool {

std::string other_job_hint(const ResumeOptions& options, const std::string& other) {
  // The same command continues that job only in a folder from which its path leads to `other`.
  const std::string below = '/' + std::filesystem::path(options.path).lexically_normal().string();
  const bool fits = other.ends_with(below);
  const std::string folder =
      parent_path(fits ? join_path(other.substr(0, other.size() - below.size()), "name") : other);
  Fs& fs = options.fs != nullptr ? *options.fs : posix_fs();
  const auto found = fs.stat(parent_path(other));
  const bool is_gone = !found && found.error().code == Errc::kNotFound;
  return fmt::format("if this is that job, {}{}run it in {}",
                     is_gone ? "create its folder again, and " : "",
                     fits ? "" : "check the name after --resume, and ", shell_word(folder));
}

Error copied_file_refusal(const ResumeOptions& options, const std::string& original) {
  return {
      .code = Errc::kConflict,
      .context = fmt::format("'{}' is a copy of '{}', which still holds the same job", options.path,
                             original),
      .subject = kOtherJobSubject,
      .hints = {other_job_hint(options, original),
                "a second job needs a new resume file, or its own copy of the log directory",
                "removing the original moves the job here; if it has run since the copy, use mv "
                "instead"}};
}

}  // namespace spool
