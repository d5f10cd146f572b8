#pragma once
/// Finds the rotations of a log that no argument matches, in the folders below and beside its own,
/// as logrotate's olddir makes them. They are only reported.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/files/file_identity.h"

namespace spool {

/// For one look. Borrows its arguments.
class UnmatchedRotations {
 public:
  UnmatchedRotations(const FileFinder& finder, const FileSnapshot& snapshot,
                     FileInspector& evidence)
      : finder_(finder), snapshot_(snapshot), evidence_(evidence) {}

  struct Stray {
    std::string path;
    bool has_new_text = false;
  };
  /// nullopt unless one of them begins as `file` did.
  [[nodiscard]] std::optional<Stray> find(const TrackedFile& file);

 private:
  void list_folders_in(const std::string& parent);

  const FileFinder& finder_;
  const FileSnapshot& snapshot_;
  FileInspector& evidence_;
  int entries_left_ = 10'000;  ///< bounds the cost beside a large archive
  std::set<std::string> parents_;
  std::multimap<std::string, std::string, std::less<>> by_log_name_;
};

}  // namespace spool
