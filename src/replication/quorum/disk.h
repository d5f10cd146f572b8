#pragma once
/// The thread that writes the quorum's log and snapshots, so that a slow disk holds up neither
/// heartbeats nor votes. Whatever waits together shares one sync.

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "base/result.h"
#include "replication/quorum/log_file.h"

namespace spool::quorum {

/// Thread-safe.
class Disk {
 public:
  /// `on_failure` is called in this thread after a failed write or sync, and must not return.
  Disk(std::unique_ptr<LogFile> log, std::function<void(const Error&)> on_failure);
  /// Waits for the jobs.
  ~Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;

  using Job = std::function<Result<void>(LogFile& log)>;
  /// Jobs run in order. `done` is called in this thread when what the job and all before it have
  /// appended is on disk; those are in order too.
  void run(Job job, std::function<void()> done);

 private:
  struct Task {
    Job job;
    std::function<void()> done;
  };
  void work();

  const std::unique_ptr<LogFile> log_;
  const std::function<void(const Error&)> on_failure_;
  std::mutex mutex_;  ///< guards all below
  std::condition_variable changed_;
  std::deque<Task> tasks_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace spool::quorum
