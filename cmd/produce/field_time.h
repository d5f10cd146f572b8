#pragma once
/// The times that --timestamp-from accepts.

#include <optional>
#include <string>

#include "base/ids.h"

namespace spool {

/// ISO 8601, or seconds or milliseconds since 1970; never a relative time. `number`: the text is a
/// JSON number rather than the contents of a string.
[[nodiscard]] std::optional<TimestampMs> parse_field_time(std::string text, bool number);

}  // namespace spool
