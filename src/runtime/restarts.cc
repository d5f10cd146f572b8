#include "runtime/restarts.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "backend/resume/resume_lock.h"
#include "backend/signals.h"
#include "base/backoff.h"
#include "base/clock.h"
#include "base/human_time.h"
#include "base/job_pulse.h"
#include "base/long_wait.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr std::int64_t kRestartPauseMinMs = 100;
constexpr std::int64_t kRestartPauseMaxMs = 5000;
/// A leader change or an idle week costs a producer epoch, so this many in a row get no message.
constexpr int kQuietEpochs = 2;
/// Without -f, the command fails once it has tried this many new epochs in a row.
constexpr int kEpochsMax = 8;
constexpr std::size_t kReportedTextsMax = 10'000;

}  // namespace

bool Restarts::absorb(const Error& error) {
  if (error.cause == Cause::kRewound) {
    again();
    return true;
  }
  if (error.subject == kResumeLockSubject) return false;
  const Recovery recovery = recovery_of(error.code);
  if (recovery == Recovery::kStop || (strict_ && error.code == Errc::kOutOfRange)) return false;
  if (!follows_ && (recovery == Recovery::kRetry || failures_ >= kEpochsMax)) return false;
  if (pending_signal() == 0) {
    // A new epoch is worth trying even after a long outage: it needs no waiting.
    const bool lasts = recovery == Recovery::kRetry || failures_ >= kEpochsMax;
    if (lasts && timeout_ms_ && in_outage() && steady_ms() - outage_since_ms_ >= *timeout_ms_)
      return false;
    const std::string retrying = error.summary() + "; trying again";
    if (error.code == Errc::kNoSpace) {  // Waiting alone rarely cures this.
      if (!in_outage()) outage_since_ms_ = steady_ms();
      if (follows_) job_pulse::on_retry(job_pulse::Retry::kRestart, retrying);
      if (!std::exchange(warned_of_outage_, true)) reporter_.warning(retrying, error.hints);
    } else if (recovery == Recovery::kRetry || failures_ >= kQuietEpochs) {
      begin_outage(retrying);
      if (steady_ms() - outage_since_ms_ >= kStalledMs && !std::exchange(warned_of_outage_, true))
        reporter_.warning(stalled_text(retrying), error.hints);
    }
  }
  next_ = Next::kPauseFirst;
  return true;
}

bool Restarts::absorb_refusal(Downstream& producer, const Error& error) {
  const auto record = producer.refused();
  if (producer.resume_file() == nullptr || (!record && !producer.retries_refusal())) return false;
  if (producer.resume_file()->options.at_least_once)
    reporter().warning(
        "without transactions, the records around a refused one may be stored twice");
  if (record && record->source == RecordOrigin::kUntraced)
    traces_refusal_ = true;
  else if (record)
    refusals.try_emplace({record->source, record->offset}, error);
  again();
  return true;
}

void Restarts::count_stored(Producer& producer, RecordCounters& counters) {
  std::int64_t stored = 0;
  if (const ResumeFile* const file = producer.resume_file()) {
    stored = std::max(file->state().done.target.count, producer.stored_before());
    stored_at_start_ = std::min(stored_at_start_.value_or(stored), stored);
  } else {
    for (const auto& [name, topic] : producer.topics())
      stored += topic->acknowledged();
  }
  stored -= stored_at_start_.value_or(0);
  if (dead_letters_in_target) stored -= std::min(stored, counters.totals().dead_lettered);
  counters.set_written(stored);
}

Result<void> Restarts::count_stored_by(Producer& producer, RecordCounters& counters,
                                       const std::function<Result<void>()>& work) {
  count_stored(producer, counters);
  auto done = work();
  count_stored(producer, counters);
  return done;
}

int Restarts::run(const std::function<int()>& attempt, const std::function<void()>& waiting) {
  for (;;) {
    next_ = Next::kExit;
    const int result = attempt();
    if (result != status::kOk || next_ == Next::kExit || pending_signal() != 0) return result;
    if (next_ == Next::kAgain) continue;
    if (waiting) waiting();
    WaitSet wait;
    wait.add(signal_fd());
    wait.at_most(
        Backoff(kRestartPauseMinMs, kRestartPauseMaxMs).after(std::min(failures_, kEpochsMax)));
    failures_ = std::min(failures_ + 1, kEpochsMax);
    wait.wait();
    if (pending_signal() != 0) return result;
  }
}

void Restarts::begin_outage(const std::string& message) {
  if (follows_) job_pulse::on_retry(job_pulse::Retry::kRestart, message);
  std::int64_t none = -1;
  if (outage_since_ms_.compare_exchange_strong(none, steady_ms())) reporter_.event(message);
}

void Restarts::on_working() {
  has_worked_ = true;
  failures_ = 0;
  job_pulse::on_restarts_over();
  const std::int64_t since = outage_since_ms_.exchange(-1);
  if (since < 0) return;
  warned_of_outage_ = false;
  reporter_.event(
      fmt::format("{} again after {}", activity_, human_seconds((steady_ms() - since) / 1000)));
  // The same warning in the next outage is about other records.
  const std::lock_guard guard(mutex_);
  std::erase_if(reported_, [](const auto& entry) { return entry.second == Level::kWarning; });
}

Reporter Restarts::reporter() {
  return reporter_.filtered([this](const Diagnostic& diagnostic) {
    if (diagnostic.level == Level::kDetail || diagnostic.level == Level::kAnswer) return true;
    const std::lock_guard guard(mutex_);
    if (reported_.size() >= kReportedTextsMax) reported_.clear();
    return reported_.emplace(diagnostic.text, diagnostic.level).second;
  });
}

}  // namespace spool
