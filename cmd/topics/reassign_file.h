#pragma once
/// The JSON format of kafka-reassign-partitions.sh.

#include <string>

#include "backend/reassign/replica_admin.h"

namespace spool::reassign {

/// Reads a file, or stdin for "-". Errc::kInvalid names the entry that is wrong.
[[nodiscard]] Result<Assignment> read_assignment(const std::string& path);
[[nodiscard]] Result<std::string> assignment_json(const Assignment& assignment);

}  // namespace spool::reassign
