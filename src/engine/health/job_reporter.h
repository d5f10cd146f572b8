#pragma once
/// Sends the health reports of a command with --name, while it runs and at its exit. Four times a
/// second, a thread samples the record counters and the job's retries and errors (its "pulse").
/// ReportTracker decides what to report and when, and a child process (ReportProcess) stores it.
///
/// The last report can delay the exit by up to 15 seconds. The limit is 4 seconds after a signal,
/// and 3 if the cluster is unreachable. --dry-run, --peek, --backlog and --set-cursor send no
/// report.

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "engine/health/report_process.h"
#include "engine/health/report_tracker.h"

namespace spool {

/// If a report cannot be stored, the job goes on with a warning. There is no further warning until
/// a report has succeeded. While the child is still storing a report, only finish() sends another.
class JobReporter {
 public:
  /// Starts the process and the thread. It forks, so call it before any other thread is started.
  JobReporter(std::string name, ReportTracker tracker,
              std::shared_ptr<const RecordCounters> counters, Reporter reporter,
              const ReportProcess::Work& work);
  /// Sends no report; finish() does that.
  ~JobReporter() { stop_thread(); }
  JobReporter(const JobReporter&) = delete;
  JobReporter& operator=(const JobReporter&) = delete;

  /// Sets the job's sources and targets for later reports.
  void describe(JobDescription job);
  /// Stops the thread, sends the last report, and waits a limited time until it is stored.
  void finish(int exit_status);

 private:
  /// Gives the current counts and pulse to the tracker.
  void observe();
  /// Observes, and then either checks for the last report's answer or sends a report that is due.
  void tick();
  void on_answer(const Result<void>& answer);
  void stop_thread();

  const std::string name_;
  const std::shared_ptr<const RecordCounters> counters_;
  const Reporter reporter_;
  ReportProcess process_;
  std::mutex mutex_;  ///< Guards `tracker_` and `stopping_` while the thread runs.
  std::condition_variable stop_;
  ReportTracker tracker_;
  bool stopping_ = false;
  bool warned_ = false;       ///< A warning was given since a report was last stored.
  std::int64_t sent_ms_ = 0;  ///< The steady time at which the thread last sent a report.
  std::thread thread_;
};

}  // namespace spool
