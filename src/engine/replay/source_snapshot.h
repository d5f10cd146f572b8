#pragma once
/// Reads the offsets of groups together with the log ends of the source, for `replay --verbatim
/// --groups`. VerbatimRun commits the offsets in the copy once it has copied up to those ends.
///
/// A group's application may write output to other copied topics. The offsets are read before the
/// ends, so the logs up to the ends contain the output for every record below the offsets. A group
/// that continues in the copy therefore loses no output.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backend/admin.h"
#include "backend/consumer.h"

namespace spool {

/// This maps a group's name to its offsets, or to nullopt if the group is unknown.
using GroupOffsets = std::map<std::string, std::optional<GroupRecord>>;

struct SourceSnapshot {
  GroupOffsets groups;
  PartitionOffsets ends;  ///< This holds the high watermarks.
  /// True if no transaction or offset was committed while the snapshot was read. The logs then have
  /// no output for records beyond the offsets, and every transaction that is open at `ends` was
  /// undecided.
  bool exact = false;
};

[[nodiscard]] Result<GroupOffsets> read_group_offsets(Admin& admin,
                                                      const std::vector<std::string>& groups);
/// Returns the groups whose offsets have changed from `before` to `after`. `after` must list every
/// group of `before`.
[[nodiscard]] std::vector<std::string> moved_groups(const GroupOffsets& before,
                                                    const GroupOffsets& after);

/// Reads a snapshot of `groups` and of the partitions of `fetchers`, and refreshes the fetchers'
/// offsets. `directory` is the source's log directory, or null if there is none.
///
/// The snapshot can be exact only for a directory that is not part of a cluster. The function then
/// pauses the directory's writers, and tries for up to a second before it settles for an inexact
/// one.
[[nodiscard]] Result<SourceSnapshot> read_source_snapshot(Admin& admin,
                                                          const std::vector<std::string>& groups,
                                                          Consumer& consumer,
                                                          const std::vector<Fetcher*>& fetchers,
                                                          Store* directory);

}  // namespace spool
