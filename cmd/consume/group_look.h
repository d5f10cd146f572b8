#pragma once
/// Why consume looks at a group's offsets before it reads, and what it says of missing ones.

#include <string>
#include <vector>

#include "group/offset_store.h"
#include "reading/group_options.h"

namespace spool {

enum class GroupLook : std::uint8_t {
  kNone,
  kPeek,
  kTrial,   ///< --dry-run or --commit never, which often have a new group
  kSearch,  ///< a filtered read that commits, and has no target or program
};

[[nodiscard]] GroupLook group_look(const GroupOptions& group, bool filters);

/// For a read that commits nothing, where a mistyped group would look like one that is far behind.
void report_missing_offsets(const GroupOptions& group, GroupLook look, const GroupRecord& found,
                            const std::vector<std::string>& topics);

}  // namespace spool
