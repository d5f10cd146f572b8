#pragma once
/// Builds the reports of one run of a command with --name, and decides when one is due. JobReporter
/// gives it the counts and the time, so it does no I/O.
///
/// A report is due every minute, and at once when:
/// - a job with --follow has worked off its backlog for the first time;
/// - the job has retried for a minute without progress, or such retries end;
/// - produce begins or ceases to wait for the user to correct an input file;
/// - the run first counts lost offsets.
///
/// None is due at the start, because a job that keeps crashing would then seem to be running.

#include <cstdint>
#include <optional>

#include "base/job_pulse.h"
#include "engine/health/job_report.h"
#include "runtime/record_counters.h"

namespace spool {

/// Call observe() and take_due() periodically, and final_report() at the exit. The reports describe
/// only this run; the job's history is added when they are stored. The class is not thread-safe.
class ReportTracker {
 public:
  /// `report` is the initial report, with the fields that come from the command line.
  /// `has_resume_file` is true with --resume. Each `now_ms` is a time of the steady clock.
  ReportTracker(JobReport report, bool has_resume_file, std::int64_t now_ms);

  /// Sets the job's sources and targets for later reports.
  void describe(JobDescription job) { report_.job = std::move(job); }
  void set_slot_bytes(std::int64_t bytes) { report_.slot_bytes = bytes; }
  /// Returns whether `totals` has more written, program-processed or dead-lettered records than at
  /// the last observe(). Progress shows that retries have succeeded. Records that were skipped, or
  /// filtered before the program, are not progress.
  [[nodiscard]] bool has_progress(const RecordCounters::Totals& totals) const;
  /// Updates the report from the counts and from `pulse`, which has the job's retries and errors.
  /// `now` is the wall-clock time. Call it often, because a new result gets the time of the call
  /// that first sees it. Results do not count while a failed attempt is being restarted, since they
  /// may be rolled back.
  void observe(const RecordCounters::Totals& totals, const job_pulse::Reading& pulse,
               TimestampMs now);

  /// Returns the report if one is due, and counts it as sent. Otherwise returns nullopt.
  [[nodiscard]] std::optional<JobReport> take_due(std::int64_t now_ms);
  /// Returns the report for the exit; call observe() first. Its JobReport::run is:
  /// - kSucceeded if `exit_status` is 0, or if --timeout has ended an idle job with --follow;
  /// - kStopped if `exit_status` is above 128, which stands for a signal;
  /// - kFailed otherwise.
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
