#pragma once
/// Divides time into windows, such as hours or days, on the clock of the local zone.

#include <cstdint>
#include <string>

#include "base/ids.h"

namespace spool {

/// Returns the start of the window of that length which has `time`. Days start at midnight, so they
/// may have 23 or 25 hours, and weeks start on Monday. An hour that is repeated is two windows.
[[nodiscard]] TimestampMs local_window_start(TimestampMs time, std::int64_t length_ms);

/// The same for a window of months. If they divide twelve, one begins in each January.
[[nodiscard]] TimestampMs local_month_start(TimestampMs time, int months);

/// Returns the local time in whole seconds, such as 2026-01-31T00:00:00+01:00, or with Z for UTC.
[[nodiscard]] std::string rfc3339_text(TimestampMs time);

}  // namespace spool
