#pragma once
/// Carries out `spool produce --after`: deletes or moves an input file once all its text is known
/// to be stored. FileLoader chooses the files, and calls this from one thread.
///
/// FileLoader first saves the file as Progress::kLeaving in a durable checkpoint. The file is then
/// renamed to the hidden name .spool-done.NAME, compared with the checksum of the stored text once
/// more, and only then deleted or moved. After a kill at any point, the FileTracker finds it by its
/// inode, or forgets it if it is gone. No rename replaces a file: a name in use gets a number.

#include <set>
#include <string>

#include "engine/files/file_finder.h"

namespace spool {

class FileDisposal {
 public:
  /// Moves files into `folder`, or deletes them if that is empty. Borrows `finder`.
  FileDisposal(std::string folder, const FileFinder& finder)
      : folder_(std::move(folder)), finder_(finder) {}

  /// Creates the folder, if files are moved. Call it before `files` are loaded. Fails if the folder
  /// is not writable, and with Errc::kUsage if it is on another file system, or if the command's
  /// arguments would match the moved files and so load them again.
  [[nodiscard]] Result<void> prepare(std::span<TrackedFile* const> files);

  /// Returns whether --after concerns the file: an argument matches its present name, or it has
  /// the hidden name. A rotation that no argument matches is left alone.
  [[nodiscard]] static bool applies_to(const TrackedFile& file);
  /// Returns why a file that was read to its end must stay, in words for the user: it has a
  /// KeepReason, or some of its text is in no record. Returns "" if it may go. `moved` says that it
  /// would not be deleted, which some keep reasons allow.
  [[nodiscard]] static std::string_view missing_proof(const TrackedFile& file, bool moved);
  /// Returns why the file must never be disposed of, or "". This protects a file that is named by a
  /// symbolic link, the files of a log directory, and spool's state files.
  [[nodiscard]] static std::string_view protection(const TrackedFile& file, const OpenFile& open);

  /// Deletes or moves a kLeaving file that has no missing_proof(), and sets it to Place::kGone. If
  /// the file has changed or is open for writing, it is kept as by keep(), which is no error.
  [[nodiscard]] Result<void> dispose_of(TrackedFile& file, const FileText::Decoding& decoding);
  /// Gives a hidden file its name back, and returns a kLeaving file to Progress::kStored.
  [[nodiscard]] static Result<void> keep(TrackedFile& file);
  /// Makes the deletions and moves durable. Call it before the files are forgotten.
  [[nodiscard]] Result<void> sync();

 private:
  [[nodiscard]] Result<void> remove_hidden(TrackedFile& file, const std::string& name,
                                           const OpenFile& open,
                                           const FileText::Decoding& decoding);

  const std::string folder_;
  const FileFinder& finder_;
  std::set<std::string> checked_folders_;  ///< prepare() has tested these.
  std::set<std::string> changed_folders_;  ///< The next sync() flushes these.
};

}  // namespace spool
