#pragma once
/// Sends the reports of a named job, from a thread of its own and at the exit.
///
/// The last report can delay the exit by 15 seconds, by 4 after a signal, and by 3 if the cluster
/// is unreachable. --dry-run, --peek, --backlog and --set-cursor send no report.

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "engine/health/report_process.h"
#include "engine/health/report_tracker.h"

namespace spool {

/// A failed report is a warning, and has no other effect on the job.
class JobReporter {
 public:
  /// Call it before any thread is started.
  JobReporter(std::string name, ReportTracker watch, std::shared_ptr<const RecordCounters> account,
              Reporter reporter, const ReportProcess::Work& work);
  ~JobReporter() { stop_thread(); }
  JobReporter(const JobReporter&) = delete;
  JobReporter& operator=(const JobReporter&) = delete;

  void describe(JobDescription job);
  /// Sends the last report, and waits a limited time until it is stored.
  void finish(int exit_status);

 private:
  void observe();
  void tick();
  void note_answer(const Result<void>& answer);
  void stop_thread();

  const std::string name_;
  const std::shared_ptr<const RecordCounters> account_;
  const Reporter reporter_;
  ReportProcess process_;
  std::mutex mutex_;  ///< guards `watch_` and `stopping_`, while the thread runs
  std::condition_variable stop_;
  ReportTracker watch_;
  bool stopping_ = false;
  bool warned_ = false;  ///< since a report was last stored
  std::int64_t sent_ms_ = 0;
  std::thread thread_;
};

}  // namespace spool
