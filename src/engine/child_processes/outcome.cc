#include "engine/child_processes/outcome.h"

#include <algorithm>
#include <csignal>

#include <fmt/format.h>
#include <xxhash.h>

#include "backend/signals.h"
#include "base/check.h"
#include "base/job_pulse.h"
#include "base/long_wait.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr std::int64_t kRetryDoublingsMax = 5;
constexpr std::int64_t kShutdownSkewMs = 250;

/// Returns whether the shell could not find or execute the command.
bool cannot_run(const CommandEnd& end) {
  return end.status == 126 || end.status == 127;
}

}  // namespace

Outcome outcome_of(const CommandEnd& end, const ProgramOptions& options, bool stopping) {
  if (end.interrupted) return Outcome::kInterrupted;
  if (end.status == 0) return Outcome::kDone;
  if (stopping) return Outcome::kInterrupted;
  if (options.retry_on.contains(end.status)) return Outcome::kTryLater;
  if (options.reject_on.contains(end.status)) return Outcome::kRejected;
  return cannot_run(end) ? Outcome::kBrokenWorker : Outcome::kBadRecord;
}

Backoff retry_backoff(const ProgramOptions& options) {
  return {options.retry_delay_ms, options.retry_delay_ms << kRetryDoublingsMax};
}

Attempts::Action Attempts::count(Outcome outcome, const ProgramOptions& options) {
  CHECK(outcome != Outcome::kDone);
  if (outcome == Outcome::kTryLater) {
    ++waits;
    return Action::kRetry;
  }
  ++failures;
  if (outcome == Outcome::kInterrupted || outcome == Outcome::kBrokenWorker) return Action::kStop;
  if (outcome == Outcome::kBadRecord && failures <= options.retries) return Action::kRetry;
  return options.bad_records.dead_letters(RecordFault::kCommand) ? Action::kDeadLetter
                                                                 : Action::kStop;
}

std::int64_t Attempts::delay_ms(Outcome outcome, const ProgramOptions& options) const {
  const bool later = outcome == Outcome::kTryLater;
  const std::int64_t full = retry_backoff(options).after((later ? waits : failures) - 1);
  if (!later) return full;
  // Jitter keeps the jobs of an outage from all returning at once.
  const std::int64_t now = steady_ns();
  return full - static_cast<std::int64_t>(XXH3_64bits(&now, sizeof now) >> 1) % (full / 2 + 1);
}

void RetryWatch::on_failure(Attempts& attempts, std::string text, std::int64_t now_ms) {
  attempts.last_failure = std::move(text);
  if (!attempts.stuck_at_ms) attempts.stuck_at_ms = now_ms + kStalledMs;
  check(attempts, now_ms);
}

std::int64_t RetryWatch::plan(Attempts& attempts, Outcome outcome, const ProgramOptions& options,
                              std::string text) {
  const std::int64_t delay_ms = attempts.delay_ms(outcome, options);
  reporter_.event(fmt::format("{}; retrying in {} ms", text, delay_ms));
  job_pulse::on_retry(job_pulse::Retry::kProgram, text, delay_ms);
  on_failure(attempts, std::move(text), steady_ms());
  return delay_ms;
}

void RetryWatch::check(Attempts& attempts, std::int64_t now_ms) {
  if (now_ms < attempts.stuck_at_ms.value_or(INT64_MAX)) return;
  attempts.stuck_at_ms = INT64_MAX;
  if (now_ms < next_warning_ms_) return;
  next_warning_ms_ = now_ms + kStalledMs;
  reporter_.warning(
      fmt::format("{}; still retrying after {} seconds", attempts.last_failure, kStalledMs / 1000));
}

std::string describe_failure(const CommandEnd& end, const ProgramOptions& options,
                             std::int64_t attempt, bool stdout_closed) {
  if (end.interrupted)
    return fmt::format("the command was interrupted, and exited with status {}", end.status);
  std::string text =
      end.timed_out ? fmt::format("the command timed out after {} ms", *options.exec_timeout_ms)
                    : fmt::format("{} exited with status {}",
                                  end.stage.empty() ? "the command" : end.stage, end.status);
  if (cannot_run(end)) return text + " (not found or not executable)";
  if (stdout_closed) return text + " (standard output is closed)";
  if (options.retries > 0 && attempt > 0 && pending_signal() == 0 &&
      outcome_of(end, options, false) == Outcome::kBadRecord)
    text += fmt::format(" (attempt {} of {})", attempt, options.retries + 1);
  return text;
}

Error with_batch_advice(Error error, std::string_view condition) {
  if (recovery_of(error.code) == Recovery::kStop && error.code != Errc::kConflict) return error;
  if (error.code == Errc::kNoSpace)
    return error.with_hint(
        "make room there and run again; the output of --pipe waits on disk, so it needs its space "
        "twice");
  error.hints.push_back(
      fmt::format("if the output is too large for one transaction, and the command treats each "
                  "line alone, --batch N{} stores it in parts",
                  condition));
  error.hints.emplace_back("on a cluster, -X transaction.timeout.ms=900000 gives it more time");
  return error;
}

std::int64_t shutdown_skew_ms(const CommandEnd& end) {
  const int signal = end.status - status::kSignal;
  return signal == SIGINT || signal == SIGTERM || signal == SIGHUP ? kShutdownSkewMs : 0;
}

}  // namespace spool
