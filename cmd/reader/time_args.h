#pragma once
/// Reads --from, --until and --during for consume and replay. Their times follow these rules:
/// - They select records by timestamp, wherever the records lie. A time in -o is a position.
/// - If the run keeps its position, a single time is a position too, so that it skips nothing.
/// - If such a run has both times, they are its period, which must have fixed dates.
/// - With -f, --from alone is a position, and an end time also ends the command.

#include "cli/options.h"
#include "engine/options/consume_options.h"

namespace spool {

/// Call it once `out` has -f, -p and the positions of -o.
[[nodiscard]] Result<void> read_time_options(const Args& args, TimestampMs now,
                                             ConsumeOptions& out);

}  // namespace spool
