#pragma once
/// Carries out `spool produce --after`: deletes or moves an input file once it is finished and all
/// its records are committed. A file whose text the topic may partly lack (TrackedFile::is_partial)
/// can only be moved. FileLoader chooses the files, and calls this from one thread.
///
/// The steps are:
/// 1. FileLoader marks the file as being removed (Progress::kLeaving) in a durable checkpoint.
/// 2. dispose_of() renames the file to the hidden name .spool-done.NAME, compares it with the
///    checksum of the stored text once more, and only then deletes or moves it.
/// 3. sync() makes that durable, and the job can forget the file.
///
/// After a kill at any point, the next run finds the file by its inode, or forgets it if it is
/// gone. No rename replaces a file: a name in use gets a number.

#include <set>
#include <string>

#include "engine/sources/files/file_finder.h"

namespace spool {

class FileDisposal {
 public:
  /// Moves files into `folder`, or deletes them if that is empty. Borrows `finder`.
  FileDisposal(std::string folder, const FileFinder& finder)
      : folder_(std::move(folder)), finder_(finder) {}

  /// Creates the folder, if files are moved. Call it before loading `files`, the result of a scan.
  /// Fails if the folder is not writable. Fails with Errc::kUsage if the folder is on another file
  /// system, or if the command's arguments would match the moved files and so load them again.
  [[nodiscard]] Result<void> prepare(std::span<TrackedFile* const> files);

  /// Returns whether --after concerns the file: an argument matches its present name, or it is
  /// already named .spool-done.NAME. A rotation that no argument matches is left alone.
  [[nodiscard]] static bool applies_to(const TrackedFile& file);
  /// Returns why the file must never be deleted or moved, or "" if it is not protected. That
  /// applies to a file that is named by a symbolic link, the files of a log directory, and spool's
  /// state files. `open` is the same file, opened.
  [[nodiscard]] static std::string_view protection(const TrackedFile& file, const OpenFile& open);

  /// Deletes or moves the file, and marks it as gone. The file must be kLeaving, and to be deleted
  /// it must not be `is_partial`. `decoding` is needed to read its text again. If the file has
  /// changed or is open for writing, the disposal is cancelled as by keep(), and the call still
  /// succeeds.
  [[nodiscard]] Result<void> dispose_of(TrackedFile& file, const FileText::Decoding& decoding);
  /// Cancels a disposal: renames .spool-done.NAME back to NAME, and turns kLeaving into kStored.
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
