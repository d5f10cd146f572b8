#pragma once
/// `spool groups history`: the moves that spool has made of a group, newest first.

#include <string>
#include <vector>

#include "backend/admin.h"
#include "base/reporter.h"
#include "cli/table.h"
#include "group/move_history.h"

namespace spool {

/// Oldest first. Reports damaged entries, which are left out.
[[nodiscard]] Result<std::vector<Move>> read_moves(Admin& admin, const std::string& group,
                                                   const Reporter& reporter);

/// Text has a row for each move; the other formats have one for each move and partition.
[[nodiscard]] std::string history_page(const std::vector<Move>& moves, TableFormat format);

}  // namespace spool
