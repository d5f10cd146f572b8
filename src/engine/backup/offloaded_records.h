#pragma once
/// The records of a restored topic that are in remote storage, of which a backup has only the
/// manifests. Retention or the topic's deletion may have removed objects since the backup.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/backup/opened_backup.h"
#include "log/lookup.h"
#include "store/tier_file.h"
#include "tier/object_store.h"

namespace spool::backup {

class OffloadedRecords {
 public:
  explicit OffloadedRecords(const OpenedBackup& backup) : from_(*backup.store) {}

  /// Finds the topic's objects in the store of `file`. Errc::kCorrupt if offsets would be missing,
  /// unless they are the oldest ones and the store still has others.
  [[nodiscard]] Result<void> check(const TopicInfo& topic, const TierFile& file);
  /// The log start offset of a checked partition once it is restored; `view` is of the backup.
  [[nodiscard]] Offset start(const PartitionPlace& place, const PartitionView& view) const;
  /// Takes the missing objects out of the staged manifests, and cancels the deletion of the others.
  [[nodiscard]] Result<void> keep(const TopicInfo& topic, Store& staging, Store& target);
  /// The options with which `replay` reads only the records that the backup itself has.
  [[nodiscard]] std::string local_offsets(const TopicInfo& topic) const;

 private:
  /// Has the segments from the first that the store still has, up to the next that it lacks.
  [[nodiscard]] Result<RemoteLog> surviving_manifest(const PartitionPlace& place,
                                                     const PartitionView& view);
  [[nodiscard]] Result<void> check_history(const TopicInfo& topic, Store& target);

  Store& from_;
  std::unique_ptr<tier::ObjectStore> store_;
  std::map<std::string, RemoteLogPtr> manifests_;  ///< by partition name
};

}  // namespace spool::backup
