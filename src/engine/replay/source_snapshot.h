#pragma once
/// The offsets of groups, with log ends that have all the results which those offsets cover. That
/// holds because the offsets are read first.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backend/admin.h"
#include "backend/consumer.h"

namespace spool {

/// By group; nullopt for an unknown one.
using GroupOffsets = std::map<std::string, std::optional<GroupRecord>>;

struct SourceSnapshot {
  GroupOffsets groups;
  PartitionOffsets ends;
  /// No transaction or offset was committed in between. So the ends have no further results, and
  /// every transaction that is open at them was undecided.
  bool exact = false;
};

[[nodiscard]] Result<GroupOffsets> read_group_offsets(Admin& admin,
                                                      const std::vector<std::string>& groups);
/// The groups of `before` that have other offsets in `after`.
[[nodiscard]] std::vector<std::string> moved_groups(const GroupOffsets& before,
                                                    const GroupOffsets& after);

/// Loads the offsets of the fetchers. Only with the source's `directory`, whose writers are then
/// paused, can the moment be exact.
[[nodiscard]] Result<SourceSnapshot> read_moment(Admin& admin,
                                                 const std::vector<std::string>& groups,
                                                 Consumer& consumer,
                                                 const std::vector<Fetcher*>& fetchers,
                                                 Store* directory);

}  // namespace spool
