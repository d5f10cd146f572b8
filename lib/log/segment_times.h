#pragma once
/// `TOPIC-P/spool.times` has the greatest timestamp of closed segments, so that a search by time
/// need not open each of them. An entry is four big-endian fields: int64 base offset, int64 base
/// offset of the next segment, int64 timestamp, and uint32 CRC-32C of those. It is appended without
/// a sync. A segment may have no entry; of several, the last one counts.

#include <map>
#include <vector>

#include "log/place.h"

namespace spool {

inline constexpr const char* kTimesFile = "spool.times";

/// Needs the append lock. A failure costs only time.
void note_segment_time(const LogEnv& env, const PartitionPlace& place, Offset base, Offset next,
                       TimestampMs newest);

/// By base offset, for those of `segments` that have an entry.
[[nodiscard]] std::map<Offset, TimestampMs> read_segment_times(const LogEnv& env,
                                                               const PartitionPlace& place,
                                                               const std::vector<Offset>& segments);

}  // namespace spool
