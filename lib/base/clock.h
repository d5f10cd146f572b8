#pragma once
/// Wall-clock time for timestamps and age; tests replace it.

#include <poll.h>
#include <span>

#include "base/ids.h"

namespace spool {

class Clock {
 public:
  virtual ~Clock() = default;
  /// Milliseconds since 1970-01-01 UTC; may step. Thread-safe.
  [[nodiscard]] virtual TimestampMs now() = 0;
};

/// Milliseconds of a clock that never steps, from any moment; for waiting. Thread-safe.
[[nodiscard]] std::int64_t steady_ms();
/// The same clock in nanoseconds.
[[nodiscard]] std::int64_t steady_ns();
/// poll(2), by that clock. Without descriptors it sleeps.
int wait_for(std::span<pollfd> fds, int timeout_ms);

/// Replaces SystemClock and the functions above in a simulator.
class SimulatedTime : public Clock {
 public:
  [[nodiscard]] virtual std::int64_t steady_ns() = 0;
  virtual int wait_for(std::span<pollfd> fds, int timeout_ms) = 0;
};
/// For the whole process, while it has one thread. Null restores real time.
void simulate_time(SimulatedTime* time);
/// If so, work that would run on another thread runs on the caller's, so that a seed repeats.
[[nodiscard]] bool time_is_simulated();

class SystemClock final : public Clock {
 public:
  [[nodiscard]] TimestampMs now() override;
};

/// A clock that stands still until it is told otherwise; not thread-safe.
class ManualClock final : public Clock {
 public:
  explicit ManualClock(TimestampMs at) : at_(at) {}
  [[nodiscard]] TimestampMs now() override { return at_; }
  void set(TimestampMs at) { at_ = at; }

 private:
  TimestampMs at_;
};

}  // namespace spool
