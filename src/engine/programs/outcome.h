#pragma once
/// What the end of a command means for its records: one table for --exec, --batch, -j and --stream.

#include <cstdint>
#include <optional>
#include <string>

#include "base/backoff.h"
#include "base/reporter.h"
#include "engine/consume/group_options.h"
#include "engine/programs/process.h"

namespace spool {

enum class Outcome : std::uint8_t {
  kDone,
  kBadRecord,    ///< uses up an attempt; after the last one the record is set aside, or spool stops
  kRejected,     ///< a bad record that gets no further attempt
  kTryLater,     ///< runs again, without using up an attempt
  kInterrupted,  ///< spool stops, and the records are not committed
  kBrokenWorker,  ///< the same, because no record would fare better
};

/// `stopping`: commands may now fail whatever their records are.
[[nodiscard]] Outcome outcome_of(const CommandEnd& end, const GroupOptions& options, bool stopping);

/// The pauses before a job's retries, which start at --retry-delay.
[[nodiscard]] Backoff retry_backoff(const GroupOptions& options);

/// The failures of one record, or of one batch.
struct Attempts {
  std::int64_t failures = 0;
  std::int64_t waits = 0;                        ///< after Outcome::kTryLater
  std::optional<std::int64_t> stuck_at_ms = {};  ///< when its retries become a warning
  std::string last_failure = {};                 ///< with its place

  enum class Action : std::uint8_t { kRetry, kSetAside, kStop };
  /// Counts an outcome other than kDone.
  [[nodiscard]] Action count(Outcome outcome, const GroupOptions& options);
  /// Before the retry after that outcome.
  [[nodiscard]] std::int64_t delay_ms(Outcome outcome, const GroupOptions& options) const;
};

/// Warns once of a record that has been retried for kStalledMs. An outage hits all parallel jobs,
/// so one warning stands for the records that get there within the next kStalledMs.
class RetryWatch {
 public:
  explicit RetryWatch(Reporter reporter) : reporter_(std::move(reporter)) {}

  void note_failure(Attempts& attempts, std::string text, std::int64_t now_ms);
  /// As note_failure(), and announces the retry. Returns the delay before it.
  [[nodiscard]] std::int64_t plan(Attempts& attempts, Outcome outcome, const GroupOptions& options,
                                  std::string text);
  /// While the record waits for its next attempt.
  void check(Attempts& attempts, std::int64_t now_ms);

 private:
  Reporter reporter_;
  std::int64_t next_warning_ms_ = 0;
};

/// Why a record is set aside.
struct Failure {
  std::string text;
  CommandEnd end = {};
  std::int64_t attempts = 0;  ///< 0 if no command has seen it
  bool truncated = false;     ///< only the start of the record was kept
  /// Not if --where cannot test a record of a topic, which says nothing about the program.
  bool counts = true;  ///< towards -c and --max-failures

  /// For a record of a topic that no program gets.
  [[nodiscard]] static Failure of(const BadRecord& bad) {
    return {.text = bad.why.message(), .counts = bad.fault != RecordFault::kUntestable};
  }
};

/// "the command exited with status 1", and what is known of the cause.
[[nodiscard]] std::string describe_failure(const CommandEnd& end, const GroupOptions& options,
                                           std::int64_t attempt, bool stdout_closed);
/// How long a record waits before it is set aside: a supervisor may signal the command a little
/// earlier than it signals spool.
[[nodiscard]] std::int64_t shutdown_skew_ms(const CommandEnd& end);
/// Whether an error is about one record, which --dead-letter can set aside.
[[nodiscard]] inline bool is_bad_record(const Error& error) {
  return error.code == Errc::kInvalid || error.code == Errc::kTooLarge;
}

/// For an error that a smaller transaction might not have met: adds how --pipe gets one.
[[nodiscard]] Error with_batch_advice(Error error, std::string_view condition = {});

/// Work may start for this long after its partition is revoked.
inline constexpr std::int64_t kRevokedJobMs = 10'000;

}  // namespace spool
