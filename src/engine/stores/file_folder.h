#pragma once
/// Commits files to the folder of --to-file, together with the positions. New files wait in its
/// subfolder `.spool-files`. Replacing the state file there commits them, and whoever holds that
/// subfolder's lock next renames them. So a visible file is whole, and never changes.
/// spool-formats(5) describes the state file.

#include <map>
#include <string>
#include <vector>

#include "engine/stores/record_store.h"
#include "io/unique_fd.h"

namespace spool {

/// Call lock(), change the targets and add files, and then call commit() or unlock().
class FileFolder {
 public:
  /// What the folder has saved for one pattern of paths.
  struct Target {
    std::string zone;  ///< The times in the paths are in this zone. It is empty if they have none.
    std::vector<StorePosition> positions;
  };

  /// `root` ends in a slash.
  explicit FileFolder(const std::string& root) : root_(root), work_(root + ".spool-files/") {}

  /// Reads the state, and changes nothing.
  [[nodiscard]] Result<void> read();
  /// Creates the folder if need be, reads the state, and completes the last commit. Fails with
  /// Errc::kTimeout if another process holds the lock for long.
  [[nodiscard]] Result<void> lock();
  /// Removes the files that are not committed.
  void unlock();

  [[nodiscard]] Target& target(const std::string& pattern) { return targets_[pattern]; }
  /// Returns the time of the next commit. It is later than that of any earlier one.
  [[nodiscard]] std::int64_t next_commit_ms() const { return next_commit_ms_; }
  /// Writes and syncs a file for the next commit. `path` is below the root.
  [[nodiscard]] Result<void> add_file(const std::string& path,
                                      std::span<const std::string_view> pieces);
  /// Unlocks, also after an error.
  [[nodiscard]] Result<void> commit();

 private:
  [[nodiscard]] Result<void> parse(std::string_view body, const std::string& path);
  [[nodiscard]] Result<void> save();
  [[nodiscard]] Result<void> publish();

  const std::string root_;
  const std::string work_;
  UniqueFd lock_;
  std::int64_t next_commit_ms_ = 0;
  std::vector<std::string> next_files_;
  // These are the contents of the state file.
  std::int64_t commit_ms_ = 0;
  std::vector<std::string> files_;
  std::map<std::string, Target> targets_;
};

}  // namespace spool
