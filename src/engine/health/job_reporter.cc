#include "engine/health/job_reporter.h"

#include <chrono>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "base/long_wait.h"
#include "base/signals_blocked.h"
#include "runtime/status.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

/// Counts are sampled, so that the path of a record has no extra work.
constexpr std::chrono::milliseconds kObserveEvery{250};
/// The last report delays the exit by at most this, which suffices for a distant cluster.
constexpr std::int64_t kFinalReportMs = 15'000;
/// This limit applies instead after a signal, or once the cluster has failed to store a report.
constexpr std::int64_t kHurriedReportMs = 4000;

Result<void> no_answer_within(std::int64_t ms) {
  return fail(Errc::kTimeout, fmt::format("no answer within {} seconds", ms / 1000));
}

}  // namespace

JobReporter::JobReporter(std::string name, ReportTracker tracker,
                         std::shared_ptr<const RecordCounters> counters, Reporter reporter,
                         const ReportProcess::Work& work)
    : name_(std::move(name)),
      counters_(std::move(counters)),
      reporter_(std::move(reporter)),
      process_(work),
      tracker_(std::move(tracker)) {
  job_pulse::watch();
  const SignalsBlocked blocked;
  thread_ = std::thread([this] {
    std::unique_lock guard(mutex_);
    while (!stop_.wait_for(guard, kObserveEvery, [this] { return stopping_; }))
      tick();
  });
}

void JobReporter::describe(JobDescription job) {
  const std::lock_guard guard(mutex_);
  tracker_.describe(std::move(job));
}

void JobReporter::observe() {
  const auto pulse = job_pulse::read(tracker_.has_progress(counters_->totals()), steady_ms());
  // The counts are read again, so that they include all that came before a catch-up.
  tracker_.observe(counters_->totals(), pulse, SystemClock().now());
}

void JobReporter::tick() {
  observe();
  if (process_.unanswered() > 0) {
    if (const auto answer = process_.await_answer(0)) {
      on_answer(*answer);
    } else if (steady_ms() - sent_ms_ >= kStalledMs) {
      on_answer(no_answer_within(kStalledMs));
    }
  } else if (const auto report = tracker_.take_due(steady_ms())) {
    process_.send(report->json());
    sent_ms_ = steady_ms();
  }
}

void JobReporter::on_answer(const Result<void>& answer) {
  if (std::exchange(warned_, !answer) || answer) return;
  reporter_.warning(fmt::format("cannot report job '{}' to topic '{}': {}", name_, kStatusTopic,
                                answer.error().summary()),
                    {"the job is not affected, but 'spool groups status' may show an older state"});
}

void JobReporter::finish(int exit_status) {
  stop_thread();
  observe();
  process_.send(tracker_.final_report(exit_status).json());
  const std::int64_t start_ms = steady_ms();
  std::int64_t limit_ms = kFinalReportMs;
  std::optional<Result<void>> answer;
  while (process_.unanswered() > 0) {
    const bool has_failed = answer && !*answer;
    if (exit_status > status::kSignal || pending_signal() != 0 || has_failed)
      limit_ms = kHurriedReportMs;
    const std::int64_t left_ms = start_ms + limit_ms - steady_ms();
    if (left_ms <= 0) return on_answer(no_answer_within(limit_ms));
    if (auto next = process_.await_answer(std::min<std::int64_t>(left_ms, kObserveEvery.count())))
      answer = std::move(next);
  }
  if (answer) on_answer(*answer);
  process_.await_exit(std::min(start_ms + limit_ms - steady_ms(), kHurriedReportMs));
}

void JobReporter::stop_thread() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard guard(mutex_);
    stopping_ = true;
  }
  stop_.notify_one();
  thread_.join();
}

}  // namespace spool
