#pragma once
/// Shows that another tool has put back a partition's folder, by file times that no copy preserves
/// and that appends, compaction and retention leave alone. A change is no proof of a loss.

#include <cstdint>
#include <string>

#include "log/place.h"

namespace spool {

/// 0 if the folder is missing, and on a cluster node, whose folders are replaced in normal use.
[[nodiscard]] std::int64_t folder_stamp(const LogEnv& env, const std::string& dir);

enum class FolderChange : std::uint8_t { kNone, kWithDirectory, kAlone };
/// kNone if either stamp is 0.
[[nodiscard]] FolderChange folder_change(std::int64_t before, std::int64_t now);

}  // namespace spool
