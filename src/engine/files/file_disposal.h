#pragma once
/// --after: deletes or moves the files of which there is proof that all their text is stored.
///
/// A file is marked Progress::kLeaving in a durable checkpoint, renamed to a hidden name, compared
/// with the stored text once more, and only then disposed of. After a kill at any point, the
/// tracker finds it by its inode, or forgets it if it is gone. One that must stay after all gets
/// its name back.

#include <set>
#include <string>

#include "engine/files/file_finder.h"

namespace spool {

class FileDisposal {
 public:
  /// Moves files into `folder`, or deletes them if that is empty. Borrows `finder`.
  FileDisposal(std::string folder, const FileFinder& finder)
      : folder_(std::move(folder)), finder_(finder) {}

  /// Before the files are loaded: creates the folder. Fails if one of them could not be moved
  /// there, or would be loaded again.
  [[nodiscard]] Result<void> prepare(std::span<TrackedFile* const> files);

  /// Whether its present name matches an argument, or did until this job hid it.
  [[nodiscard]] static bool applies_to(const TrackedFile& file);
  /// For a file that is all stored: empty if there is proof for each of its bytes, or if it is only
  /// `moved` and its doubt allows that.
  [[nodiscard]] static std::string_view missing_proof(const TrackedFile& file, bool moved);
  /// Empty unless it is a file that must never be disposed of.
  [[nodiscard]] static std::string_view protection(const TrackedFile& file, const OpenFile& open);

  /// Leaves the file Place::kGone, unless it has changed. sync() must follow before it is
  /// forgotten.
  [[nodiscard]] Result<void> dispose_of(TrackedFile& file, const FileText::Decoding& decoding);
  /// Gives a hidden file its name back.
  [[nodiscard]] static Result<void> keep(TrackedFile& file);
  [[nodiscard]] Result<void> sync();

 private:
  [[nodiscard]] Result<void> remove_hidden(TrackedFile& file, const std::string& name,
                                           const OpenFile& open,
                                           const FileText::Decoding& decoding);

  const std::string folder_;
  const FileFinder& finder_;
  std::set<std::string> checked_folders_;
  std::set<std::string> changed_folders_;
};

}  // namespace spool
