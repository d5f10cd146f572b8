#pragma once
/// Builds the reports of one run of a command with --name, and decides when one is due. JobReporter
/// gives it the counts and the time, so it does no I/O.
///
/// A report is due every minute. It is due at once when the job first catches up under --follow,
/// retries for too long, refuses a file or loses offsets, and when the retries or the refusal end.
/// None is due at the start, because a job that keeps crashing would then seem to be running.

#include <cstdint>
#include <optional>

#include "base/job_pulse.h"
#include "engine/health/job_report.h"
#include "runtime/record_counters.h"

namespace spool {

/// Its reports know only this run; JobReport::carry_over() adds the job's history when they are
/// stored. The class is not thread-safe.
class ReportTracker {
 public:
  /// `report` has the fields that follow from the command line. `has_resume_file` says that the job
  /// keeps its position even without a group. Each `now_ms` is a time of the steady clock.
  ReportTracker(JobReport report, bool has_resume_file, std::int64_t now_ms);

  void describe(JobDescription job) { report_.job = std::move(job); }
  /// Returns whether records were written, processed by a program or dead-lettered since the last
  /// observe(). Records that were skipped, or filtered before the program, are not progress.
  [[nodiscard]] bool has_progress(const RecordCounters::Totals& totals) const;
  /// Updates the report from the counts and from `pulse`, which has the job's retries and errors.
  /// Call it often, because JobReport::last_result becomes the `now` of the first call that sees a
  /// new result. Results do not count while the job is restarting, since they may be rolled back.
  void observe(const RecordCounters::Totals& totals, const job_pulse::Reading& pulse,
               TimestampMs now);

  /// Returns the report of a running job if one is due. It then counts as sent.
  [[nodiscard]] std::optional<JobReport> take_due(std::int64_t now_ms);
  /// Returns the report for the exit; call observe() first. The run has succeeded if the status is
  /// 0, or if --timeout has ended an idle job with -f. It is stopped if the status is above
  /// status::kSignal, which stands for a signal. Otherwise it has failed.
  [[nodiscard]] JobReport final_report(int exit_status) const;

 private:
  struct UrgentFacts {
    bool follower_caught_up = false;  ///< The job has -f, and has caught up at least once.
    bool retries_in_vain = false;     ///< It has retried for kFailingRetryMs without progress.
    bool has_refused_file = false;
    bool has_lost = false;  ///< It has counted lost offsets.

    bool operator==(const UrgentFacts&) const = default;
  };

  JobReport report_;
  const bool has_resume_file_;
  // The last observe() was given the next two.
  RecordCounters::Totals totals_;
  job_pulse::Reading pulse_;
  std::int64_t results_ = 0;  ///< The count of results that JobReport::last_result already covers.
  /// The next error may replace the report's error: there is none yet, or a result has followed it.
  bool error_is_outdated_ = true;
  std::int64_t due_ms_;   ///< The time of the next periodic report.
  UrgentFacts reported_;  ///< The facts as of the last report.
};

}  // namespace spool
