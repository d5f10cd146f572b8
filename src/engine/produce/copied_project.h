#pragma once
/// Handles the input files of a load whose resume file is a copy, as after `cp -a live staging`.
/// The backend lets such a job run only if it has a log directory of its own. This class keeps it
/// from taking the original's files away, and lets it continue in its own copies of them.

#include <optional>
#include <string>

#include "backend/resume/resume_file.h"
#include "engine/sources/files/file_options.h"

namespace spool {

class CopiedProject {
 public:
  /// Returns nullopt unless the resume file is a copy, and the original still holds the same job.
  /// Borrows its arguments.
  [[nodiscard]] static std::optional<CopiedProject> detect(const FileOptions& options,
                                                           const ResumeOptions& resume);

  /// Errc::kConflict if --after would remove files outside the copy's folder.
  [[nodiscard]] Result<void> check_removals() const;
  /// Changes the saved paths of the original's files to those of their copies, where the arguments
  /// now match the copies instead. FileTracker then compares each with the stored text.
  void relocate(InputProgress::Notes& notes) const;

 private:
  CopiedProject(const FileOptions& options, const ResumeOptions& resume, std::string original);

  const FileOptions& options_;
  const ResumeOptions& resume_;
  std::string original_;  ///< The path of the original resume file.
  // The folders of the two projects are what differs between the paths of their resume files.
  std::string from_;
  std::string to_;
};

}  // namespace spool
