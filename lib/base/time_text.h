#pragma once
/// Times as text, by a pattern of fmt's such as "{:%FT%T}". They leave out the milliseconds.

#include <string>
#include <string_view>

#include "base/ids.h"

namespace spool {

[[nodiscard]] std::string utc_time_text(std::string_view pattern, TimestampMs time);
/// The zone is that of $TZ.
[[nodiscard]] std::string local_time_text(std::string_view pattern, TimestampMs time);

}  // namespace spool
