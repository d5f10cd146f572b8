#pragma once
/// A restored topic keeps its ID but reuses offsets. A reader that was busy while the topic was
/// missing can tell only by the partition's folder, which is a new one.

#include <array>
#include <atomic>
#include <mutex>
#include <optional>

#include "log/place.h"

namespace spool {

/// Of one partition. Thread-safe.
class FolderIdentity {
 public:
  /// Errc::kDeleted if the topic has kept its ID, but not the folder that an earlier call found.
  [[nodiscard]] Result<void> check(const LogEnv& env, const PartitionPlace& place);
  /// How often check() has found another folder on a cluster node. A node also replaces a folder by
  /// one with the same records, so the reader must compare them.
  [[nodiscard]] int replacements() const { return replacements_; }

 private:
  using Birth = std::array<std::uint64_t, 3>;  ///< inode, then birth time or generation
  [[nodiscard]] static std::optional<Birth> birth_of(const std::string& path);

  std::atomic<int> replacements_ = 0;
  std::mutex mutex_;
  std::optional<Birth> folder_;
  std::optional<Birth> id_file_;
  std::optional<Birth> manifest_;  ///< if the directory is a backup
};

}  // namespace spool
