#pragma once
/// Tells an outage of a queue's service from scattered bad jobs, for a command with -j.
///
/// The breaker opens once so many new jobs have failed in a row, and any success closes it. While
/// it is open, ExecRunner holds new jobs back, because each would only use up its retries and
/// become a dead letter. One trial job is admitted after each wait, so that a row of bad jobs
/// cannot stop the queue for good. The breaker does no I/O and has no clock.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/backoff.h"

namespace spool {

/// One breaker serves all partitions, which it knows by the IDs of their assignments.
class CircuitBreaker {
 public:
  /// `waits` are the pauses before the trials of one outage.
  CircuitBreaker(std::size_t failures_to_open, Backoff waits)
      : failures_to_open_(failures_to_open), waits_(waits) {}

  /// Counts a job's first failure. Retries must not count, or a few bad jobs would stop a queue
  /// that is idle between their attempts.
  void on_first_failure(std::int64_t now_ms);
  void on_success();

  [[nodiscard]] bool is_open() const { return failures_ >= failures_to_open_; }
  /// Whether the partition may add a job while its other jobs wait for their retries.
  [[nodiscard]] bool admits(int id) const { return !is_open() || trial_ == id; }

  /// Gives a trial to the next of the partitions that are held back, if the wait is over. `held` is
  /// in ascending order.
  void offer_trial(std::span<const int> held, std::int64_t now_ms);
  /// The partition has added a job, which uses up its trial if it has one.
  void on_new_job(int id);

 private:
  const std::size_t failures_to_open_;
  Backoff waits_;
  std::size_t failures_ = 0;  ///< The first failures since the last success.
  std::int64_t next_trial_ms_ = 0;
  std::optional<int> trial_;  ///< The partition whose trial is not used yet.
  int last_turn_ = -1;        ///< The partition that got the latest trial.
};

}  // namespace spool
