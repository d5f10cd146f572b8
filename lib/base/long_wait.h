#pragma once
/// Tells the user what a command is waiting for, once the wait has lasted for a while.

#include <cstdint>
#include <string>

#include "base/reporter.h"

namespace spool {

/// An outage that lasts so long is a warning.
inline constexpr std::int64_t kStalledMs = 30'000;
[[nodiscard]] inline std::string stalled_text(const std::string& why) {
  return "no progress for " + std::to_string(kStalledMs / 1000) + " seconds: " + why;
}

/// Lives as long as the wait. Thread-safe.
class LongWait {
 public:
  static constexpr std::int64_t kReportedAfterMs = 10'000;

  /// `what` completes the sentence "waiting for". By default the job counts as stuck; a wait that a
  /// healthy run can have takes a lower level.
  explicit LongWait(const std::string& what, Level level = Level::kWarning,
                    std::int64_t after_ms = kReportedAfterMs);
  ~LongWait();
  LongWait(const LongWait&) = delete;
  LongWait& operator=(const LongWait&) = delete;

  /// Until this is called, nothing is reported. `reporter` is used on another thread.
  static void report_by(Reporter reporter);

 private:
  std::uint64_t id_ = 0;
};

}  // namespace spool
