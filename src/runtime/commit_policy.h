#pragma once
/// When a command commits work that nothing waits for: offsets, a transaction or a checkpoint.
///
/// Each commit costs syncs or round trips, and some brokers throttle frequent ones, so a timed
/// commit keeps an interval from the commit before. After a pause that interval is over, and a
/// command that has caught up commits at once. One with a backlog first works for an interval.
///
/// In a pipeline those waits would add up. So a stage that reads committed results keeps the
/// interval only on average, by a token bucket, and commits in step with the stage before it. The
/// first stage has no bucket: it is slower by the duration of its commits, which refills the
/// others.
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
  /// With -f, where the next stage waits for each commit. Exactly-once Kafka Streams has the same.
  static constexpr std::int64_t kFollowingMs = 100;
  /// The partitions of one transaction become readable within about this time.
  static constexpr std::int64_t kMarkersMs = 15;

  /// Where the latest record is from.
  struct Input {
    bool is_topic = false;
    bool transactional = false;
    bool partitioned = false;  ///< several partitions are being read
  };

  /// `linger_ms` replaces the default interval.
  explicit CommitPolicy(std::optional<std::int64_t> linger_ms = {})
      : interval_ms_(std::min(linger_ms.value_or(kIntervalMs), kIntervalMaxMs)),
        backlog_ms_(interval_ms_) {}
  /// For the results of a stage or a program.
  [[nodiscard]] static CommitPolicy for_results(bool follows,
                                                std::optional<std::int64_t> linger_ms) {
    return CommitPolicy(linger_ms.value_or(follows ? kFollowingMs : kIntervalMs));
  }
  /// For produce and replay. Unless they follow, no consumer expects their records promptly.
  [[nodiscard]] static CommitPolicy for_checkpoints(bool follows,
                                                    std::optional<std::int64_t> linger_ms) {
    return CommitPolicy(linger_ms.value_or(follows ? kFollowingMs : 2 * kIntervalMs));
  }

  [[nodiscard]] std::int64_t interval_ms() const { return interval_ms_; }

  void note_input(Input input) { input_ = input; }
  /// There is work to commit, or it is under way.
  void note_work(std::int64_t now) { work_ms_ = work_ms_.value_or(now); }
  /// A commit of such work has ended, whether it was timed or not.
  void note_commit(std::int64_t now, std::int64_t took_ms = 0) {
    const std::int64_t credit_ms = reads_commits(now) ? credit_max_ms() : 0;
    earliest_ms_ = std::clamp(earliest_ms_, now - credit_ms, now) + interval_ms_;
    backlog_ms_ = std::max(interval_ms_, std::min(kWorkPerCommit * (took_ms + 1), kIntervalMs));
    committed_ms_ = now;
    work_ms_.reset();
  }
  /// Until a timed commit is due; 0 if it is. `caught_up`: no more work is waiting to join it.
  [[nodiscard]] std::int64_t wait_ms(std::int64_t now, bool caught_up) const {
    const std::int64_t began = work_ms_.value_or(now);
    return std::max({now, earliest_ms_, began + (caught_up ? markers_ms(now) : backlog_ms_)}) - now;
  }

 private:
  /// Keeps sums from overflowing, also in nanoseconds.
  static constexpr std::int64_t kIntervalMaxMs = std::int64_t{1} << 40;
  /// Under a short interval, a backlog is worked on for so many times the duration of a commit.
  static constexpr std::int64_t kWorkPerCommit = 8;

  [[nodiscard]] std::int64_t credit_max_ms() const { return std::min(interval_ms_, kIntervalMs); }
  [[nodiscard]] bool was_idle_for(std::int64_t ms, std::int64_t now) const {
    return work_ms_.value_or(now) >= committed_ms_ + ms;
  }
  /// Checkpoints in a directory are no transactions, and librdkafka does not show which records are
  /// in one. Such commits are recognized by the silence between them.
  [[nodiscard]] bool reads_commits(std::int64_t now) const {
    return input_.transactional || (input_.is_topic && was_idle_for(interval_ms_ / 2, now));
  }
  /// In a flow, two commits for one of the stage before would empty the bucket.
  [[nodiscard]] std::int64_t markers_ms(std::int64_t now) const {
    const bool waits =
        input_.partitioned && reads_commits(now) && !was_idle_for(2 * interval_ms_, now);
    return waits ? std::min(kMarkersMs, interval_ms_ / 4) : 0;
  }

  std::int64_t interval_ms_;
  std::int64_t backlog_ms_;
  Input input_;
  std::int64_t earliest_ms_ = INT64_MIN;
  std::int64_t committed_ms_ = INT64_MIN;
  std::optional<std::int64_t> work_ms_;  ///< when the oldest uncommitted work began
};

}  // namespace spool
