#pragma once
/// Follows one run of a named job: what its report says, and when one is due. No I/O, and no clock.
///
/// No report is due at the start, because it would hide a crash loop. With -f, one is due when the
/// job first catches up.

#include <cstdint>
#include <optional>

#include "base/job_pulse.h"
#include "engine/health/job_report.h"
#include "runtime/record_counters.h"

namespace spool {

class ReportTracker {
 public:
  /// `report` has what follows from the command line. `has_resume_file` says that the job keeps its
  /// position even without a group. Times in `_ms` are of the steady clock.
  ReportTracker(JobReport report, bool has_resume_file, std::int64_t now_ms);

  void describe(JobDescription job) { report_.job = std::move(job); }
  /// Whether records were settled since the last observe().
  [[nodiscard]] bool has_progress(const RecordCounters::Totals& totals) const;
  /// Call it often: a result gets the time of the first call that sees it.
  void observe(const RecordCounters::Totals& totals, const job_pulse::Reading& pulse,
               TimestampMs now);

  /// The report of a running job, if one is due. It then counts as sent.
  [[nodiscard]] std::optional<JobReport> take_due(std::int64_t now_ms);
  /// After a last observe(). A status above status::kSignal stands for a signal.
  [[nodiscard]] JobReport final_report(int exit_status) const;

 private:
  /// A change of any of these makes a report due at once.
  struct UrgentFacts {
    bool follower_caught_up = false;
    bool retries_in_vain = false;
    bool has_refused_file = false;
    bool has_lost = false;

    bool operator==(const UrgentFacts&) const = default;
  };

  JobReport report_;
  const bool has_resume_file_;
  RecordCounters::Totals totals_;
  job_pulse::Reading pulse_;
  std::int64_t results_ = 0;       ///< the greatest count that `last_result` stands for
  bool error_is_outdated_ = true;  ///< a result has followed it, so the next error replaces it
  std::int64_t due_ms_;
  UrgentFacts reported_;
};

}  // namespace spool
