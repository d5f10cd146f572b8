#pragma once
/// `spool.stamp` tells a node's directory from a copy of it. It holds its own inode number and
/// birth time, which no copy has, and is replaced after each change of the metadata, so that
/// copying an older one over it shows too. A snapshot of a whole volume cannot be told.
///
///   spool stamp 1
///   INODE BIRTH_SECONDS.NANOSECONDS
///   xxh3 HEX

#include "log/place.h"

namespace spool::broker {

inline constexpr const char* kStampFile = "spool.stamp";

/// False without a readable stamp, as after an upgrade or a power cut.
[[nodiscard]] bool is_copy_of_directory(const LogEnv& env);
[[nodiscard]] Result<void> stamp_directory(const LogEnv& env);

}  // namespace spool::broker
