#pragma once
/// Commits files to the folder of --to-file, together with the positions. New files wait in its
/// subfolder `.spool-files`. Replacing the state file there commits them, and whoever holds the
/// lock there next renames them. So a visible file is whole, and never changes. spool-formats(5)
/// describes the state file.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/sinks/stores/record_store.h"
#include "io/fs.h"

namespace spool {

/// Call lock(), change the targets and add files, and then call commit() or unlock().
///
/// A few seconds after a signal, add_file() and commit() fail with Errc::kCancelled. A commit that
/// has taken effect by then succeeds, but may leave files for the next run to rename.
class FileFolder {
 public:
  /// What the folder has saved for one pattern of paths.
  struct Target {
    std::string zone;  ///< The times in the paths are in this zone. It is empty if they have none.
    std::vector<StorePosition> positions;
  };

  /// Borrows `fs`. `root` ends in a slash.
  FileFolder(Fs& fs, const std::string& root)
      : fs_(fs), root_(root), work_(root + ".spool-files/") {}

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
  [[nodiscard]] std::string state_text() const;
  [[nodiscard]] std::string staged_path(std::int64_t commit_ms, std::size_t index) const;
  [[nodiscard]] Result<void> make_folder(const std::string& path);
  [[nodiscard]] Result<void> sync_folders(const std::set<std::string>& folders,
                                          std::int64_t stop_ms);
  [[nodiscard]] Result<void> prepare_folders();
  [[nodiscard]] Result<void> check_staged();
  [[nodiscard]] Result<void> save();
  [[nodiscard]] Result<void> recover();
  [[nodiscard]] Result<void> publish(const std::vector<std::size_t>& indexes);

  Fs& fs_;
  const std::string root_;
  const std::string work_;
  std::unique_ptr<File> lock_;
  std::uint32_t mode_ = 0;       ///< The lock file and the state file get these permissions.
  std::int64_t synced_ms_ = -1;  ///< This process has synced all renames of this commit.
  std::int64_t next_commit_ms_ = 0;
  std::vector<std::string> next_files_;
  std::string saved_text_;  ///< This is the state file as it was read, or empty.
  // These are the contents of the state file.
  std::int64_t commit_ms_ = 0;
  std::vector<std::string> files_;
  std::map<std::string, Target> targets_;
};

}  // namespace spool
