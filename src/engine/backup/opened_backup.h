#pragma once
/// A backup as a restore reads it: what it has, and whether that is what its manifest lists.

#include <memory>
#include <optional>
#include <string>

#include "engine/backup/manifest.h"
#include "engine/backup/snapshot.h"

namespace spool::backup {

struct OpenedBackup {
  std::unique_ptr<File> lock;  ///< keeps `topics backup` waiting
  std::unique_ptr<Store> store;
  Manifest manifest;
  Snapshot snapshot;

  [[nodiscard]] static Result<OpenedBackup> open(const Store::Options& options,
                                                 const std::string& dir);

  /// The first file or partition that was written to since the backup was made.
  [[nodiscard]] std::optional<std::string> changed_entry() const;
  /// Whether it has served as a log directory. The older segments that an interrupted copy leaves
  /// behind are no sign of that.
  [[nodiscard]] bool was_used() const;
  /// Errc::kCorrupt if a file of the topic is missing or too short. Reads no records.
  [[nodiscard]] Result<void> check_complete(const TopicInfo& topic) const;
  /// The same for a file with a checksum line, if the backup should have it.
  [[nodiscard]] Result<void> check_file(const std::string& name) const;
  /// The source's log end offset, beyond which the backup may have added markers.
  [[nodiscard]] Offset source_end(const PartitionPlace& place) const;
};

/// Errc::kCorrupt if `dir` is a backup that lacks a part of these topics, or a file beside them.
[[nodiscard]] Result<void> check_if_backup(const Store::Options& options, const std::string& dir,
                                           const std::vector<TopicInfo>& topics);

}  // namespace spool::backup
