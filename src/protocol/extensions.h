#pragma once
/// What spool's commands can ask spool's broker beyond Kafka's protocol; see spool-kafka(7).

#include <cstdint>

namespace spool::kafka {

/// A ListOffsets timestamp. No record from the returned offset on has superseded another in a
/// compaction.
inline constexpr std::int64_t kUncleanableTimestamp = -30000;
/// The timestamp of that response. Other brokers may search for the request's, or repeat it.
inline constexpr std::int64_t kUncleanableReply = -30001;

/// Version 0 of ApiVersions lists this key if the broker has restored topics.
inline constexpr std::int16_t kGroupWarningsApiKey = 30000;
/// A FindCoordinator key type for such a broker: the error message is the group's warning, once.
inline constexpr std::int8_t kGroupWarningKey = 100;
/// Another, whose key is a topic: the error messages are pieces of format_restores().
inline constexpr std::int8_t kRestoresKey = 101;

}  // namespace spool::kafka
