#pragma once
/// Finds all processes of a job, and kills those of running jobs when spool dies.
///
/// A job stays in spool's process group, so that it can prompt on the terminal. Its processes are
/// therefore found in /proc: those with the job's SPOOL_JOB in their environment, and their
/// descendants. A process that has left the session is a daemon, and is not part of the job.

#include <set>
#include <string>

#include "base/result.h"

namespace spool {

inline constexpr std::string_view kJobVariable = "SPOOL_JOB";

struct JobProcesses {
  std::string id;      ///< the value of SPOOL_JOB
  std::set<int> pids;  ///< as last seen
  int shell = 0;       ///< until it is reaped; no daemon, even if it leaves the session

  /// Updates `pids` and sends them the signal, which may be 0. False if there are none.
  bool signal(int number);
  /// Stops them all, so that none sees the end of another, or starts a process that would be
  /// missed.
  void freeze();
};

/// A process that outlives spool by a moment. Not thread-safe.
class JobGuard {
 public:
  JobGuard() = default;
  ~JobGuard();
  JobGuard(const JobGuard&) = delete;
  JobGuard& operator=(const JobGuard&) = delete;

  [[nodiscard]] Result<void> start();
  /// Before the job starts with a pid of 0, and again afterwards. The guard keeps a copy of
  /// `input`, the write end of the job's pipe, so that spool's death is no end of input.
  void watch(const std::string& id, int pid, int input = -1) const;
  void close_input(const std::string& id) const { watch(id, kInputClosed); }
  void forget(const std::string& id) const { watch(id, kEnded); }

  // In place of a pid.
  static constexpr int kEnded = -1;
  static constexpr int kInputClosed = -2;

 private:
  int fd_ = -1;
  int pid_ = -1;
};

/// An idle process beside the jobs. If a signal for spool has ended it too, the signal went to the
/// whole process group or service, as from a terminal or systemd, and so to the jobs.
class SignalCanary {
 public:
  SignalCanary() = default;
  ~SignalCanary() { (void)was_signalled(); }
  SignalCanary(const SignalCanary&) = delete;
  SignalCanary& operator=(const SignalCanary&) = delete;

  [[nodiscard]] Result<void> start();
  /// Ends it, so the first answer stands.
  [[nodiscard]] bool was_signalled();

 private:
  int fd_ = -1;
  int pid_ = -1;
  bool signalled_ = false;
};

/// The guard process, which is spool with the argument kJobGuardWord.
[[noreturn]] void run_job_guard();
inline constexpr const char* kJobGuardWord = "__job-guard";

}  // namespace spool
