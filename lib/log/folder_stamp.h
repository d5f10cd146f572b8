#pragma once
/// Shows that a partition's folder was copied or put back, by file times that no copy preserves and
/// that appends, compaction and retention leave alone. A change is no proof of a loss.

#include <cstdint>
#include <string>

#include "log/place.h"

namespace spool {

/// 0 if the folder is missing, and on a cluster node, whose folders are replaced in normal use.
[[nodiscard]] std::int64_t folder_stamp(const LogEnv& env, const std::string& dir);
/// False if either stamp is 0.
[[nodiscard]] bool has_stamp_changed(std::int64_t before, std::int64_t now);
/// For a log that has lost its end, as when only its segments were put back. Best effort.
void renew_folder_stamp(const std::string& dir);

}  // namespace spool
