#pragma once
/// What `replay -f` says while an end is away: one message when that begins, and one when it ends.

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>

#include "base/result.h"

namespace spool {

/// Whether waiting may cure the error.
[[nodiscard]] bool is_outage(const Error& error);

/// Thread-safe.
class Outage {
 public:
  explicit Outage(bool quiet) : quiet_(quiet) {}

  void begin(const std::string& message);
  void end();
  [[nodiscard]] bool lasts() const { return since_ms_ >= 0; }
  [[nodiscard]] std::int64_t duration_ms() const;
  /// How long to wait before the next attempt. It grows until end().
  [[nodiscard]] std::int64_t next_pause_ms();
  /// Says what an earlier attempt has not said already.
  void say_once(const std::string& message);

 private:
  const bool quiet_;
  std::atomic<std::int64_t> since_ms_{-1};
  std::mutex mutex_;  ///< guards the members below
  std::int64_t pause_ms_ = 0;
  std::set<std::string> said_;
};

}  // namespace spool
