#pragma once
/// Removes the undo points, histories and kept jobs of groups that spool deleted over 30 days ago.

#include <string>

#include "backend/admin.h"

namespace spool {

/// The command of a deletion in a MoveHistory.
inline constexpr const char* kDeleteGroupCommand = "groups delete";

/// Cleans the folder that has the undo point of `neighbour`. It lists that folder and the groups,
/// so call it once for any number of deletions. A group whose state is in doubt keeps its files.
[[nodiscard]] Result<void> forget_deleted_groups(Admin& admin, const std::string& neighbour);

}  // namespace spool
