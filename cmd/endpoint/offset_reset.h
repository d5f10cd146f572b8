#pragma once
/// Java's auto.offset.reset=by_duration:PnDTnHnMn.nS (KIP-1106).

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/text_file.h"

namespace spool {

/// `policy` is in lower case. nullopt for any other one, and for a malformed or negative duration.
[[nodiscard]] inline std::optional<std::int64_t> reset_duration_ms(std::string_view policy) {
  constexpr std::string_view kPrefix = "by_duration:p";
  constexpr double kLongestMs = 1e15;
  if (!policy.starts_with(kPrefix) || policy == kPrefix || policy.ends_with('t'))
    return std::nullopt;
  std::string_view rest = policy.substr(kPrefix.size());
  double ms = 0;
  const auto take = [&](char unit, double unit_ms) {
    const std::size_t end = rest.find_first_not_of(unit == 's' ? "0123456789." : "0123456789");
    double count = 0;
    if (end == std::string_view::npos || rest[end] != unit || !number(rest.substr(0, end), count))
      return;
    ms += count * unit_ms;
    rest.remove_prefix(end + 1);
  };
  take('d', 86'400'000);
  if (rest.starts_with('t')) {
    rest.remove_prefix(1);
    take('h', 3'600'000);
    take('m', 60'000);
    take('s', 1000);
  }
  if (!rest.empty()) return std::nullopt;
  return static_cast<std::int64_t>(std::min(ms, kLongestMs));
}

}  // namespace spool
