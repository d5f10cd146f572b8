#include "engine/health/report_tracker.h"

#include <utility>

#include "engine/health/job_state.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr std::int64_t kReportEveryMs = 60'000;

std::int64_t results_of(const RecordCounters::Totals& totals) {
  return totals.written + totals.processed;
}

}  // namespace

ReportTracker::ReportTracker(JobReport report, bool has_resume_file, std::int64_t now_ms)
    : report_(std::move(report)),
      has_resume_file_(has_resume_file),
      due_ms_(now_ms + kReportEveryMs) {}

bool ReportTracker::has_progress(const RecordCounters::Totals& totals) const {
  return results_of(totals) > results_of(totals_) || totals.dead_lettered > totals_.dead_lettered ||
         totals.dropped > totals_.dropped;
}

void ReportTracker::observe(const RecordCounters::Totals& totals, const job_pulse::Reading& pulse,
                            TimestampMs now) {
  if (totals.read > totals_.read) report_.last_activity = now;
  totals_ = totals;
  pulse_ = pulse;
  // The counts go down by what a failed attempt or an aborted transaction has not stored.
  const std::int64_t results = results_of(totals);
  if (results <= 0) report_.last_result.reset();
  if (results < results_) results_ = results;
  if (results > results_ && !pulse.restarting) {
    results_ = results;
    report_.last_result = now;
    error_is_outdated_ = true;
  }
  if (!pulse.error.empty() && std::exchange(error_is_outdated_, false))
    report_.error = reportable_error(pulse.error);
  report_.time = now;
  report_.summary = summary_json(totals);
  report_.lost_files = totals.files_lost;
  report_.retrying_ms = pulse.retrying_ms.value_or(0);
  // A job that keeps no position may have skipped what made its last run fail.
  report_.caught_up = pulse.has_caught_up && (has_resume_file_ || report_.job.group);
  report_.refused_file = pulse.refused_file;
}

std::optional<JobReport> ReportTracker::take_due(std::int64_t now_ms) {
  const UrgentFacts facts{.follower_caught_up = report_.job.follow && pulse_.has_caught_up,
                          .retries_in_vain = report_.retrying_ms >= kFailingRetryMs,
                          .has_refused_file = report_.refused_file.has_value(),
                          .has_lost = totals_.lost > 0 || totals_.files_lost > 0};
  if (now_ms < due_ms_ && facts == reported_) return std::nullopt;
  due_ms_ = now_ms + kReportEveryMs;
  reported_ = facts;
  JobReport out = report_;
  if (pulse_.retrying_ms) out.error = reportable_error(pulse_.retry_cause);
  return out;
}

JobReport ReportTracker::final_report(int exit_status) const {
  using Run = JobReport::Run;
  JobReport out = report_;
  out.exit_status = exit_status;
  // A job that gives up on its retries has not been idle.
  const bool idle = exit_status == status::kTimeout && out.job.follow && pulse_.idle_timeout &&
                    !pulse_.retrying_ms;
  out.run = exit_status == status::kOk || idle ? Run::kSucceeded
            : exit_status > status::kSignal    ? Run::kStopped
                                               : Run::kFailed;
  if (out.run != Run::kStopped) out.last_activity = out.time;
  if (out.run != Run::kFailed) out.error.reset();
  if (out.run == Run::kFailed && pulse_.idle_timeout && pulse_.retrying_ms)
    out.error = reportable_error(pulse_.retry_cause);
  // Such an error quotes the command line, which may have secrets.
  if (exit_status == status::kUsage) out.error = "the command line has a mistake";
  if (out.run == Run::kSucceeded && out.command == "backup") out.last_result = out.time;
  return out;
}

}  // namespace spool
