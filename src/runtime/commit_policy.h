#pragma once
/// When a command commits work that nothing waits for: offsets, a transaction or a checkpoint.
///
/// Each commit costs syncs or round trips, and some brokers throttle frequent ones, so a timed
/// commit keeps an interval from the commit before. After a pause that interval is over, and a
/// command that has caught up commits at once. One with a backlog first works for an interval.
///
/// A commit that further work waits for is not timed. The caller makes it without asking.

#include <algorithm>
#include <cstdint>
#include <optional>

namespace spool {

/// It has no clock: the caller gives the time, in milliseconds.
class CommitPolicy {
 public:
  static constexpr std::int64_t kIntervalMs = 250;

  /// `linger_ms` can only lengthen the interval.
  explicit CommitPolicy(std::int64_t linger_ms = 0)
      : interval_ms_(std::clamp(linger_ms, kIntervalMs, kIntervalMaxMs)) {}
  /// For produce and replay. Unless they follow, no consumer expects their records promptly.
  [[nodiscard]] static CommitPolicy for_checkpoints(bool follows, std::int64_t linger_ms) {
    return CommitPolicy(follows ? linger_ms : std::max(linger_ms, 2 * kIntervalMs));
  }

  /// There is work to commit, or it is under way.
  void note_work(std::int64_t now) { work_ms_ = work_ms_.value_or(now); }
  /// A commit of such work has ended, whether it was timed or not.
  void note_commit(std::int64_t now) {
    work_ms_.reset();
    earliest_ms_ = now + interval_ms_;
  }
  /// Until a timed commit is due; 0 if it is. `caught_up`: no more work is waiting to join it.
  [[nodiscard]] std::int64_t wait_ms(std::int64_t now, bool caught_up) const {
    const std::int64_t gathered = caught_up ? now : work_ms_.value_or(now) + interval_ms_;
    return std::max({now, earliest_ms_, gathered}) - now;
  }

 private:
  /// Keeps sums from overflowing, also in nanoseconds.
  static constexpr std::int64_t kIntervalMaxMs = std::int64_t{1} << 40;

  std::int64_t interval_ms_;
  std::int64_t earliest_ms_ = INT64_MIN;
  std::optional<std::int64_t> work_ms_;  ///< when the oldest uncommitted work began
};

}  // namespace spool
