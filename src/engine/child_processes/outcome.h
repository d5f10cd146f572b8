#pragma once
/// Decides what happens to records after the user's command has exited: they are committed, retried
/// or dead-lettered, or spool stops. --exec, --pipe, --stream and --cursor-from all use these
/// rules. A runner classifies the exit with outcome_of(), and passes any failure to
/// Attempts::count().

#include <cstdint>
#include <optional>
#include <string>

#include "base/backoff.h"
#include "base/job_fault.h"
#include "base/reporter.h"
#include "engine/child_processes/process.h"
#include "engine/options/program_options.h"

namespace spool {

enum class Outcome : std::uint8_t {
  kDone,          ///< The command has succeeded.
  kBadRecord,     ///< It failed in an ordinary way or timed out, so --retries applies.
  kRejected,      ///< Its status is in --reject-on, so the record gets no further attempt.
  kTryLater,      ///< Its status is in --retry-on, so it runs again without using up an attempt.
  kInterrupted,   ///< spool is stopping, and the records are not committed.
  kBrokenWorker,  ///< Its status is 126 or 127. spool stops, since no record would fare better.
};

/// Classifies an exit. `stopping` says that spool has got a signal, or that its standard output is
/// closed. An interrupted command is kInterrupted even with status 0, and so is any failure while
/// `stopping`. For other failures, --retry-on takes priority over --reject-on, and both take
/// priority over the meaning of 126 and 127.
[[nodiscard]] Outcome outcome_of(const CommandEnd& end, const ProgramOptions& options,
                                 bool stopping);

/// Returns the pauses before retries, which start at --retry-delay and double up to 32 times that.
[[nodiscard]] Backoff retry_backoff(const ProgramOptions& options);

/// Counts the failed runs of one record, or of one batch.
struct Attempts {
  std::int64_t failures = 0;  ///< These runs have used up an attempt.
  std::int64_t waits = 0;     ///< These runs have ended with Outcome::kTryLater.
  /// RetryWatch warns at this time, and then sets it to INT64_MAX.
  std::optional<std::int64_t> stuck_at_ms = {};
  std::string last_failure = {};  ///< It says where and why, for that warning.

  enum class Action : std::uint8_t { kRetry, kDeadLetter, kStop };
  /// Counts an outcome other than kDone, and decides what follows:
  /// - kTryLater is retried without limit.
  /// - kBadRecord is retried up to --retries times, and then treated like kRejected.
  /// - kRejected gives kDeadLetter with --dead-letter, and kStop without.
  /// - Any other outcome gives kStop.
  [[nodiscard]] Action count(Outcome outcome, const ProgramOptions& options);
  /// Returns the pause before the retry, once count() has counted that outcome. For kTryLater, up
  /// to half of it is taken off at random.
  [[nodiscard]] std::int64_t delay_ms(Outcome outcome, const ProgramOptions& options) const;
};

/// Announces retries, and warns once of a record that has been retried for 30 seconds (kStalledMs).
/// It gives at most one warning in 30 seconds, because an outage hits all parallel jobs. It is not
/// thread-safe, and its times are on the steady clock.
class RetryWatch {
 public:
  explicit RetryWatch(Reporter reporter) : reporter_(std::move(reporter)) {}

  /// Notes a failure without announcing a retry. It keeps `text` for the warning, starts the 30
  /// seconds at the record's first failure, and calls check().
  void on_failure(Attempts& attempts, std::string text, std::int64_t now_ms);
  /// Announces a retry, calls on_failure(), and returns the delay before the retry. Call it when
  /// Attempts::count() has returned kRetry. `text` says where and why the run has failed.
  [[nodiscard]] std::int64_t plan(Attempts& attempts, Outcome outcome,
                                  const ProgramOptions& options, std::string text);
  /// Gives the warning if it is due. The runner calls it while a record waits for its next attempt.
  void check(Attempts& attempts, std::int64_t now_ms);

 private:
  Reporter reporter_;
  std::int64_t next_warning_ms_ = 0;
};

/// Says why a record is dead-lettered, for the headers of the dead letter.
struct Failure {
  std::string text;
  CommandEnd end = {};
  std::int64_t attempts = 0;  ///< It is 0 if no command has seen the record.
  bool truncated = false;     ///< Only the start of the record was kept.
  /// The record counts towards consume's record limit (-c) and towards --max-failures. This is
  /// false if --where could not test the record, because such a failure says nothing about the
  /// program.
  bool counts = true;

  /// Returns the failure of a topic's record that never reaches the program.
  [[nodiscard]] static Failure of(const BadRecord& bad) {
    return {.text = bad.why.message(), .counts = bad.fault != RecordFault::kUntestable};
  }
};

/// Returns a text such as "the command exited with status 1 (attempt 2 of 3)". `attempt` counts
/// from 1, and 0 leaves it out. `stdout_closed` adds that spool's standard output is closed, as the
/// likely cause.
[[nodiscard]] std::string describe_failure(const CommandEnd& end, const ProgramOptions& options,
                                           std::int64_t attempt, bool stdout_closed);
/// Returns how long to wait before dead-lettering the record: 250 ms if SIGINT, SIGTERM or SIGHUP
/// has ended the command, and otherwise 0. A supervisor may signal the command a little earlier
/// than it signals spool, and the record is then not at fault.
[[nodiscard]] std::int64_t shutdown_skew_ms(const CommandEnd& end);
/// Returns whether an error is about one record, so that --dead-letter can get past it.
[[nodiscard]] inline bool is_bad_record(const Error& error) {
  return (error.code == Errc::kInvalid || error.code == Errc::kTooLarge) && !is_job_fault(error);
}

/// Adds hints, such as to use --batch N, if a smaller transaction might have avoided this error of
/// --pipe. Returns any other error unchanged. `condition` is inserted after "--batch N" in the
/// hint, and is normally empty.
[[nodiscard]] Error with_batch_advice(Error error, std::string_view condition = {});

/// After a rebalance revokes a partition, its jobs in progress may start commands for this long.
inline constexpr std::int64_t kRevokedJobMs = 10'000;

}  // namespace spool
