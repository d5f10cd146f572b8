#pragma once
/// Finds rotations that the arguments of `spool produce` miss because they are in another folder
/// than their log, as with logrotate's olddir. FileTracker asks when a log has vanished or was
/// rewritten, and suggests an argument to the user. Such files are never loaded.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/sources/files/file_identity.h"

namespace spool {

/// Returns whether the text of `found` begins with `stored`, and goes on after it.
[[nodiscard]] bool has_text_after(const FoundFile& found, TextChecksum stored,
                                  FileInspector& inspector);

/// Searches the subfolders and the sibling folders of the log's folder: for /log/app/a.log, that
/// includes /log/app/old/ and /log/old/. An object serves one scan, lists each folder once, and
/// borrows its arguments.
class UnmatchedRotations {
 public:
  /// `snapshot` has the files that the scan has listed, which are left out. `finder` applies
  /// --exclude, and `inspector` reads the candidates.
  UnmatchedRotations(const FileFinder& finder, const FileSnapshot& snapshot,
                     FileInspector& inspector)
      : finder_(finder), snapshot_(snapshot), inspector_(inspector) {}

  /// Whether a rotation has text that is not stored.
  enum class NewText : std::uint8_t {
    kNone,
    kPossible,  ///< It is larger or newer than the tracked file was, or that was not all stored.
    kCertain,   ///< It continues the stored text, or is a later generation of the log.
  };
  struct Rotation {
    std::string path;
    NewText new_text = NewText::kNone;
  };
  /// Returns a rotation of `file` from those folders, preferably one with new text. `file` is the
  /// log as an earlier scan recorded it. A candidate is named as a rotation of `file`, is not older
  /// than `file`, and is not matched by --exclude. Returns nullopt unless at least one candidate
  /// begins with the same text as `file` did.
  [[nodiscard]] std::optional<Rotation> find(const TrackedFile& file);

 private:
  /// Adds the rotations in the direct subfolders of `parent` that the snapshot lacks.
  void list_folders_in(const std::string& parent);

  const FileFinder& finder_;
  const FileSnapshot& snapshot_;
  FileInspector& inspector_;
  /// The search ends after so many directory entries, which bounds its cost beside a large archive.
  int entries_left_ = 10'000;
  std::set<std::string> parents_;  ///< The folders whose subfolders were listed.
  /// The paths of those rotations, by the base name of their log.
  std::multimap<std::string, std::string, std::less<>> by_log_name_;
};

}  // namespace spool
