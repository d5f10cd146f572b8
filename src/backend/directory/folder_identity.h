#pragma once
/// Detects that a topic was deleted and restored from a backup while a command with -d was using
/// it. A restored topic keeps its topic ID but reuses offsets, so a reader that was busy while the
/// topic was missing would continue among other records. The only sign is that the partition's
/// folder is a new one.

#include <array>
#include <atomic>
#include <mutex>
#include <optional>

#include "log/place.h"

namespace spool {

/// Remembers the folder of one partition. It is thread-safe.
class FolderIdentity {
 public:
  /// Remembers the folder on the first call that finds it. Later calls fail with Errc::kDeleted if
  /// the folder was replaced or removed although the topic still has its ID. A new folder is
  /// accepted on a cluster node, and in a backup that was updated.
  [[nodiscard]] Result<void> check(const LogEnv& env, const PartitionPlace& place);
  /// Returns how often check() has accepted a new folder on a cluster node. A node also replaces a
  /// folder by one with the same records, so a reader must compare them when this number changes.
  [[nodiscard]] int replacements() const { return replacements_; }

 private:
  /// Tells a file from an earlier one at its path: the inode number, and then the creation time or,
  /// if the file system has none, the inode's generation.
  using Birth = std::array<std::uint64_t, 3>;
  [[nodiscard]] static std::optional<Birth> birth_of(const std::string& path);

  std::atomic<int> replacements_ = 0;
  std::mutex mutex_;
  std::optional<Birth> folder_;
  std::optional<Birth> id_file_;   ///< The folder's `partition.metadata`.
  std::optional<Birth> manifest_;  ///< The directory's `spool.backup`, if it is a backup.
};

}  // namespace spool
