#pragma once
/// Java's auto.offset.reset=by_duration:PnDTnHnMn.nS (KIP-1106).

#include <cstdint>
#include <optional>
#include <string_view>

#include "format/values.h"

namespace spool {

/// `policy` is in lower case. nullopt for any other one, and for a malformed or negative duration.
[[nodiscard]] inline std::optional<std::int64_t> reset_duration_ms(std::string_view policy) {
  if (!policy.starts_with("by_duration:p")) return std::nullopt;
  const auto ms = parse_duration_ms(policy.substr(policy.find(':') + 1));
  return ms ? std::optional(*ms) : std::nullopt;
}

}  // namespace spool
