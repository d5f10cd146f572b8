#pragma once
/// `TOPIC-P/spool.segments` lists the closed segments of a replica whose offsets may have gaps. In
/// such a log a lost or truncated segment would otherwise look like the result of compaction.
///
///   spool segments 1
///   BASE BYTES
///   xxh3 HEX
///
/// A segment may be unlisted, and entries outside the log are ignored. An unreadable file counts as
/// missing.

#include <cstdint>
#include <limits>
#include <map>

#include "log/place.h"

namespace spool {

inline constexpr const char* kInventoryFile = "spool.segments";
inline constexpr Offset kOffsetMax{std::numeric_limits<std::int64_t>::max()};

/// Sizes of .log files by base offset.
using Inventory = std::map<Offset, std::int64_t>;

/// Adds the closed segments that are not listed, and drops the entries before the first one.
/// Takes the append lock.
[[nodiscard]] Result<void> keep_inventory(const LogEnv& env, const PartitionPlace& place);

/// Replaces the entries in [from, to), if there is an inventory. Needs the append lock. Durable on
/// return.
[[nodiscard]] Result<void> edit_inventory(const LogEnv& env, const PartitionPlace& place,
                                          Offset from, Offset to, const Inventory& entries);

/// Errc::kCorrupt if a segment with a base offset in [from, to) is missing or has another size.
/// Needs the append lock.
[[nodiscard]] Result<void> check_inventory(const LogEnv& env, const PartitionPlace& place,
                                           Offset from, Offset to);

}  // namespace spool
