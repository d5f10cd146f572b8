#pragma once
/// Reads the offsets of groups together with the log ends of the source, for `replay --verbatim
/// --groups`. The offsets are read first. So the logs up to those ends contain every result that
/// the groups produced from records below their offsets, and a group that continues in the copy
/// loses none. VerbatimRun commits the offsets once it has copied up to the ends.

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
  /// No transaction or offset was committed while the snapshot was read. So the logs have no
  /// results beyond the offsets, and every transaction that is open at the ends was undecided.
  bool exact = false;
};

[[nodiscard]] Result<GroupOffsets> read_group_offsets(Admin& admin,
                                                      const std::vector<std::string>& groups);
/// Returns the groups of `before` that have other offsets in `after`, which must list them all.
[[nodiscard]] std::vector<std::string> moved_groups(const GroupOffsets& before,
                                                    const GroupOffsets& after);

/// Reads a snapshot, and refreshes the offsets of the fetchers. It can only be exact if the
/// source's `directory` is given and is not part of a cluster. The function then pauses the
/// directory's writers, and tries for up to a second before it returns an inexact snapshot.
[[nodiscard]] Result<SourceSnapshot> read_source_snapshot(Admin& admin,
                                                          const std::vector<std::string>& groups,
                                                          Consumer& consumer,
                                                          const std::vector<Fetcher*>& fetchers,
                                                          Store* directory);

}  // namespace spool
