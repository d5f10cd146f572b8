#pragma once
/// Durations for messages.

#include <cstdint>
#include <string>

#include <fmt/format.h>

namespace spool {

/// "45s", "3m05s", "2h10m" or "7d00h".
[[nodiscard]] inline std::string human_seconds(std::int64_t seconds) {
  if (seconds < 60) return fmt::format("{}s", seconds);
  if (seconds < 3600) return fmt::format("{}m{:02}s", seconds / 60, seconds % 60);
  if (const std::int64_t hours = seconds / 3600; hours >= 48)
    return fmt::format("{}d{:02}h", hours / 24, hours % 24);
  return fmt::format("{}h{:02}m", seconds / 3600, seconds / 60 % 60);
}

}  // namespace spool
