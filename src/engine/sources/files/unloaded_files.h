#pragma once
/// Keeps a list of input files that `spool produce --resume` still has to load but that no
/// checkpoint records, so that a later run can warn if they vanish. A file gets on the list if:
/// - it was unreadable;
/// - the target was down; or
/// - the target was restored from a backup, so that the file must be read again.
///
/// A checkpoint needs the target, so the list is a file of its own: the resume file's name plus
/// `.seen`. It only causes warnings, or a failure with --strict, and never decides what is loaded.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/sources/files/file_options.h"
#include "engine/sources/files/file_tracker.h"

namespace spool {

/// FileLoader calls read() at its start, and review() after each scan. review() drops the files
/// that are now tracked, so FileLoader calls save() only after a checkpoint has recorded them. The
/// two remember_ functions work without a FileLoader.
class UnloadedFiles {
 public:
  /// Reads the list, which is empty if its file is missing, and drops the files that the checkpoint
  /// already records. `tracked` has the checkpoint's files. The caller must hold the resume file's
  /// lock. Fails with Errc::kConflict if the list is damaged or from a newer release.
  [[nodiscard]] static Result<UnloadedFiles> read(const ResumeOptions& resume,
                                                  const std::vector<TrackedFile>& tracked);
  /// Adds the non-empty files that the arguments match now and that the resume file does not
  /// account for, and saves the list. Call it after a failed attempt has closed the resume file. It
  /// does nothing while another run has the lock. If the list cannot be written, the call still
  /// succeeds. It puts the error in `unsaved`, unless the folder is missing.
  [[nodiscard]] static Result<void> remember_after_failure(const FileOptions& options,
                                                           const ResumeOptions& resume,
                                                           std::optional<Error>& unsaved);
  /// Adds the files that must be read again when a restore takes the job back from the checkpoint
  /// `from` to the earlier one `to`, and saves the list.
  [[nodiscard]] static Result<void> remember_before_going_back(const ResumeOptions& resume,
                                                               const InputProgress& from,
                                                               const InputProgress& to);

  /// Updates the list after a scan. A file whose text is gone is reported as lost and dropped; with
  /// --strict that is an error. A file that is tracked or readable now is dropped silently. The
  /// files that the tracker could not read are added.
  [[nodiscard]] Result<void> review(FileTracker& tracker);
  /// Replaces review() in a run that fails before its first scan. Reports and drops each file that
  /// is missing and has no renamed or copied version in its folder, and saves the list.
  [[nodiscard]] Result<void> review_missing(const FileTracker& tracker);
  /// Returns whether the list has changed since it was read, or since the last call of save().
  [[nodiscard]] bool changed() const { return changed_; }
  /// Replaces the file atomically if the list has changed, or removes it if the list is empty.
  [[nodiscard]] Result<void> save();

 private:
  explicit UnloadedFiles(const ResumeOptions& resume);
  /// Adds a file, in place of the earlier entries for its path whose text it may still have.
  void add(const TrackedFile& file);

  Fs* fs_;
  std::string path_;
  /// The list, by path. Most entries have only their paths, their version and, if the file was
  /// readable, a checksum of its first 4 KiB. An entry from a restore has all fields.
  std::multimap<std::string, TrackedFile> files_;
  bool changed_ = false;
};

}  // namespace spool
