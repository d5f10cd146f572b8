#pragma once
/// Sends the health reports of a command with --name, while it runs and at its exit. Four times a
/// second, a thread samples the record counters and the job's retries and errors (its "pulse").
/// ReportTracker decides what to report and when, and a child process (ReportProcess) stores it.
///
/// At the exit, the command waits up to 15 seconds for the last report to be stored. It waits only
/// 4 seconds after a signal, and 3 if the cluster is unreachable. A command with --dry-run, --peek,
/// --backlog or --set-cursor sends no report.

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "engine/health/report_process.h"
#include "engine/health/report_tracker.h"

namespace spool {

/// Create it when the command starts, and call finish() at the exit. If a report cannot be stored,
/// the job goes on with a warning, which is not repeated until a report has succeeded. The thread
/// sends no new report while the child is still storing one.
class JobReporter {
 public:
  /// Starts the child process and the thread. It forks, so call it before any other thread is
  /// started. `name` is the value of --name. `reporter` prints the warnings. `work` has the
  /// functions with which the child stores a report.
  JobReporter(std::string name, ReportTracker tracker,
              std::shared_ptr<const RecordCounters> counters, Reporter reporter,
              const ReportProcess::Work& work);
  /// Sends no report; finish() does that.
  ~JobReporter() { stop_thread(); }
  JobReporter(const JobReporter&) = delete;
  JobReporter& operator=(const JobReporter&) = delete;

  /// Sets the job's sources and targets for later reports.
  void describe(JobDescription job);
  /// Sets JobReport::slot_bytes for later reports.
  void set_slot_bytes(std::int64_t bytes) {
    const std::lock_guard guard(mutex_);
    tracker_.set_slot_bytes(bytes);
  }
  /// Stops the thread, sends the last report, and waits a limited time until it is stored.
  void finish(int exit_status);

 private:
  /// Gives the current counts and pulse to the tracker.
  void observe();
  /// Calls observe(). Then it polls for the child's answer if one is awaited, or else sends a
  /// report if one is due.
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
