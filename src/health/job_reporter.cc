#include "health/job_reporter.h"

#include <chrono>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/long_wait.h"
#include "base/signals_blocked.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

/// Counts are sampled, so that the path of a record has no extra work.
constexpr std::chrono::milliseconds kObserveEvery{250};

Result<void> no_answer_within(std::int64_t ms) {
  return fail(Errc::kTimeout, fmt::format("no answer within {} seconds", ms / 1000));
}

}  // namespace

JobReporter::JobReporter(std::string name, JobReport report, std::shared_ptr<const Account> account,
                         Reporter reporter, const ReportProcess::Work& work)
    : name_(std::move(name)),
      account_(std::move(account)),
      reporter_(std::move(reporter)),
      process_(work),
      watch_(std::move(report), steady_ms()) {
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
  watch_.describe(std::move(job));
}

void JobReporter::observe() {
  const auto pulse = job_pulse::read(watch_.has_progress(account_->totals()), steady_ms());
  // The counts are read again, so that they include all that came before a catch-up.
  watch_.observe(account_->totals(), pulse, SystemClock().now());
}

void JobReporter::tick() {
  observe();
  if (process_.unanswered() > 0) {
    if (const auto answer = process_.await_answer(0)) {
      note_answer(*answer);
    } else if (steady_ms() - sent_ms_ >= kStalledMs) {
      note_answer(no_answer_within(kStalledMs));
    }
  } else if (const auto report = watch_.take_due(steady_ms())) {
    process_.send(report->json());
    sent_ms_ = steady_ms();
  }
}

void JobReporter::note_answer(const Result<void>& answer) {
  if (std::exchange(warned_, !answer) || answer) return;
  reporter_.warning(fmt::format("cannot report job '{}' to topic '{}': {}", name_, kStatusTopic,
                                answer.error().summary()),
                    {"the job is not affected, but 'spool groups status' may show an older state"});
}

void JobReporter::finish(int exit_status) {
  stop_thread();
  observe();
  process_.send(watch_.final_report(exit_status).json());
  const std::int64_t end_ms = steady_ms() + kFinalReportMs;
  std::optional<Result<void>> answer;
  do {
    answer = process_.await_answer(end_ms - steady_ms());
  } while (answer && process_.unanswered() > 0);
  note_answer(answer.value_or(no_answer_within(kFinalReportMs)));
  process_.await_exit(end_ms - steady_ms());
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
