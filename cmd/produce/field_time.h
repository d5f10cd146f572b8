#pragma once
/// The times that --timestamp-from accepts.

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "format/values.h"

namespace spool {

/// ISO 8601, or seconds, milliseconds, microseconds or nanoseconds since 1970; never a relative
/// time. `number`: the text is a JSON number rather than the contents of a string.
[[nodiscard]] std::optional<TimestampMs> parse_field_time(std::string text, bool number,
                                                          CivilTimeParser& civil);

/// A warning if `text` was read as an epoch time so early that it probably is none; else empty.
[[nodiscard]] std::string field_time_warning(std::string_view text, TimestampMs time);

}  // namespace spool
