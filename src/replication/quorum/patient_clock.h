#pragma once
/// Time for elections, which does not count what this process has slept through.
///
/// A process that was stopped, or had no processor for long, finds that the leader was silent: but
/// the leader's messages lie in its own sockets, unread. So when it comes too late for a deadline,
/// it gets a little time before it, once, to read what came.

#include <algorithm>
#include <cstdint>
#include <limits>

namespace spool::quorum {

/// In milliseconds; never goes back. Not thread-safe.
class PatientClock {
 public:
  PatientClock(std::int64_t late, std::int64_t grace) : late_(late), grace_(grace) {}

  /// Call it at the beginning of a turn with a steady clock's time.
  void turn(std::int64_t steady) {
    const std::int64_t gone = std::max<std::int64_t>(steady - steady_, 0);
    const std::int64_t skipped = std::min(gone, owed_);
    owed_ -= skipped;
    std::int64_t now = now_ + gone - skipped;
    if (deadline_ < kNever && now > deadline_ + late_ && deadline_ != forgiven_) {
      forgiven_ = deadline_;
      now = std::max(now_, deadline_ - grace_);
    }
    now_ = now;
    steady_ = steady;
  }
  [[nodiscard]] std::int64_t now() const { return now_; }
  /// The next `ms` do not count: a slow disk took them, or takes them from those who must answer.
  void skip(std::int64_t ms) { owed_ += ms; }
  void skip_nothing() { owed_ = 0; }
  /// When a turn is due, in this clock's time.
  void expect(std::int64_t deadline) { deadline_ = deadline; }
  void expect_nothing() { deadline_ = kNever; }

  /// The beginning of time, as far as the steady clock is concerned.
  void begin(std::int64_t steady) { steady_ = steady; }

 private:
  static constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();
  const std::int64_t late_;
  const std::int64_t grace_;
  std::int64_t now_ = 1;
  std::int64_t steady_ = 0;
  std::int64_t deadline_ = kNever;
  std::int64_t forgiven_ = 0;
  std::int64_t owed_ = 0;
};

}  // namespace spool::quorum
