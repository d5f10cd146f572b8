#pragma once
/// Pauses between attempts, which double up to a limit.

#include <algorithm>
#include <cstdint>
#include <utility>

namespace spool {

class Backoff {
 public:
  constexpr Backoff(std::int64_t first_ms, std::int64_t max_ms)
      : first_ms_(first_ms), max_ms_(max_ms), next_ms_(first_ms) {}

  [[nodiscard]] std::int64_t next_ms() {
    return std::exchange(next_ms_, std::min(2 * next_ms_, max_ms_));
  }
  /// The pause after so many earlier ones, for a caller that counts them anyway.
  [[nodiscard]] std::int64_t after(std::int64_t pauses) const {
    std::int64_t ms = first_ms_;
    for (; pauses > 0 && ms > 0 && ms < max_ms_; --pauses)
      ms *= 2;
    return std::min(ms, max_ms_);
  }
  void reset() { next_ms_ = first_ms_; }

 private:
  std::int64_t first_ms_;
  std::int64_t max_ms_;
  std::int64_t next_ms_;
};

}  // namespace spool
