#pragma once
/// `spool topics restore BACKUP`: copies topics into the target's staging folder, checks every
/// batch on the way, and imports them together with their groups' offsets (store/import_topics.h).
///
/// 1. Nothing in the backup changes, and no topic of the target.
/// 2. A new directory has its permissions, users and ACLs before it has a record.
/// 3. A topic that is incomplete or damaged in the backup or in remote storage is left out.

#include <set>
#include <string>
#include <vector>

#include "store/store.h"

namespace spool::backup {

inline constexpr const char* kClusterRestoreHint =
    "'spool replay --to-bootstrap-server' copies a backup to a cluster; "
    "see \"Restoring a cluster\" in spool-backup(7)";

struct RestoreRequest {
  std::string backup;
  std::string target;
  std::set<std::string> topics;  ///< empty: all that the target lacks
  bool dry_run = false;
};

struct RestoreReport {
  struct Partition {
    std::string topic;
    PartitionId id;
    Offset start;
    Offset end;
    std::int64_t bytes = 0;
    TimestampMs moment;
  };
  std::vector<Partition> partitions;
  std::vector<Error> problems;  ///< of single topics
  std::vector<Diagnostic> diagnostics;
};

/// Errc::kServed if there is something to restore, and a broker has the target.
[[nodiscard]] Result<RestoreReport> restore(Store::Options options, const RestoreRequest& request);

}  // namespace spool::backup
