#pragma once
/// `spool groups history`: the moves that spool has made of a group, newest first.

#include <string>
#include <vector>

#include "cli/table.h"
#include "group/move_history.h"

namespace spool {

/// Text has a row for each move; the other formats have one for each move and partition.
[[nodiscard]] std::string history_page(const std::vector<Move>& moves, TableFormat format);

}  // namespace spool
