#pragma once
/// Remembers files that a run has seen but could not track, because they were unreadable or the
/// target had failed, so that a later look can report their loss. They are kept beside the resume
/// file, since a checkpoint needs the target. They never decide what is loaded. The same serves for
/// the files that have to be read again after a restore.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/files/file_options.h"
#include "engine/files/file_tracker.h"

namespace spool {

class UnloadedFiles {
 public:
  /// The caller holds the lock of the resume file, whose files are `tracked`.
  [[nodiscard]] static Result<UnloadedFiles> read(const ResumeOptions& resume,
                                                  const std::vector<TrackedFile>& tracked);
  /// After a failed attempt has closed the resume file: saves what the arguments name now. Does
  /// nothing while another run has the lock. `unsaved` gets the error of the write, if that fails.
  [[nodiscard]] static Result<void> note_failure(const FileOptions& options,
                                                 const ResumeOptions& resume,
                                                 std::optional<Error>& unsaved);
  /// For ResumeOptions::before_going_back: saves the files that have to be read again.
  [[nodiscard]] static Result<void> note_going_back(const ResumeOptions& resume,
                                                    const InputProgress& from,
                                                    const InputProgress& to);

  /// After a look: reports the files whose text is gone, and keeps those that are still untracked.
  [[nodiscard]] Result<void> review(FileTracker& tracker);
  /// For a run that fails before its first look: reports the files that have left without a trace.
  [[nodiscard]] Result<void> review_missing(const FileTracker& tracker);
  [[nodiscard]] bool changed() const { return changed_; }
  [[nodiscard]] Result<void> save();

 private:
  explicit UnloadedFiles(const ResumeOptions& resume);
  void add(const TrackedFile& file);

  Fs* fs_;
  std::string path_;
  /// By path. Each has only its path, its version and, if it was readable, its head. One whose
  /// records a restore has lost also has `stored`.
  std::multimap<std::string, TrackedFile> files_;
  bool changed_ = false;
};

}  // namespace spool
