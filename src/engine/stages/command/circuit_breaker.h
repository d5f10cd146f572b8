#pragma once
/// Holds back new jobs of `--exec -j` while a service that the command uses seems to be down. Each
/// new job would only use up its retries and become a dead letter.
///
/// The breaker opens once `failures_to_open` new jobs have failed in a row, and any success closes
/// it. While it is open, ExecRunner starts only a trial: one new job after each pause. Trials keep
/// a series of bad records from stopping the queue for good. The breaker does no I/O, has no clock,
/// and is not thread-safe.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/backoff.h"

namespace spool {

/// One breaker serves all partitions, which it knows by the IDs of their assignments.
class CircuitBreaker {
 public:
  /// `waits` gives the pauses before the trials, and starts over with each outage.
  CircuitBreaker(std::size_t failures_to_open, Backoff waits)
      : failures_to_open_(failures_to_open), waits_(waits) {}

  /// Counts a job's first failure. Retries must not count, or a few bad jobs would stop a queue
  /// that is idle between their attempts.
  void on_first_failure(std::int64_t now_ms);
  /// Closes the breaker, and withdraws an unused trial.
  void on_success();

  [[nodiscard]] bool is_open() const { return failures_ >= failures_to_open_; }
  /// Returns whether the partition may add a job while its other jobs wait for their retries.
  [[nodiscard]] bool admits(int id) const { return !is_open() || trial_ == id; }

  /// Gives a trial to the next of the `held` partitions in turn, and starts the next pause. The new
  /// trial replaces an unused one. Does nothing unless the breaker is open and the pause is over.
  /// `held` lists the partitions whose records are held back, in ascending order.
  void offer_trial(std::span<const int> held, std::int64_t now_ms);
  /// Notes that the partition has added a job, which uses up its trial if it has one.
  void on_new_job(int id);

 private:
  const std::size_t failures_to_open_;
  Backoff waits_;
  std::size_t failures_ = 0;  ///< It counts the first failures since the last success.
  std::int64_t next_trial_ms_ = 0;
  std::optional<int> trial_;  ///< This partition has a trial that it has not used yet.
  int last_turn_ = -1;        ///< This partition got the latest trial.
};

}  // namespace spool
