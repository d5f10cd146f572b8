#pragma once
/// The consumer groups of a restore: their offsets, and the work that they may repeat or lack.

#include <map>
#include <string>
#include <vector>

#include "engine/backup/opened_backup.h"
#include "group/offset_store.h"

namespace spool::backup {

using GroupRecords = std::map<std::string, GroupRecord>;

struct GroupRestore {
  const OpenedBackup& backup;
  GroupRecords saved = {};              ///< the offsets in the backup
  GroupRecords wanted = {};             ///< those that the target gets
  std::vector<TopicInfo> topics = {};   ///< that are restored, without internal ones
  std::vector<TopicInfo> staying = {};  ///< those of the backup that the target still has
};

/// Commits `wanted`, and deletes the other offsets in the topics that `replaces` accepts.
[[nodiscard]] Result<void> restore_offsets(
    Store& store, const GroupRecords& wanted,
    const std::function<bool(const std::string& topic)>& replaces);

/// To be asked before the restore changes `target`, which is null if it does not exist yet.
[[nodiscard]] Result<std::vector<Diagnostic>> advise_groups(const GroupRestore& restore,
                                                            Store* target);

}  // namespace spool::backup
