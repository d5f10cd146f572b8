#pragma once
/// Limits the denials in the log, because clients retry them in a loop.

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>

namespace spool::broker {

/// Thread-safe.
class DenialLog {
 public:
  /// The line to log, unless it is a repetition or one too many in this period.
  [[nodiscard]] std::optional<std::string> admit(std::int64_t now_ms, const auto& make_line) {
    const std::lock_guard guard(mutex_);
    if (now_ms >= until_ms_) {
      until_ms_ = now_ms + kPeriodMs;
      lines_.clear();
    }
    if (lines_.size() == kLinesPerPeriod) return std::nullopt;
    const auto [line, added] = lines_.insert(make_line());
    if (!added) return std::nullopt;
    if (lines_.size() < kLinesPerPeriod) return *line;
    return *line + "; for up to 10 seconds, further denials are only counted";
  }

 private:
  static constexpr std::int64_t kPeriodMs = 10'000;
  static constexpr std::size_t kLinesPerPeriod = 100;

  std::mutex mutex_;  ///< guards both below
  std::int64_t until_ms_ = 0;
  std::set<std::string> lines_;
};

}  // namespace spool::broker
