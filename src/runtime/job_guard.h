#pragma once
/// Finds and signals all processes of a job, and kills those of running jobs when spool dies. Here
/// a job is one run of the user's command, as with --exec or --pipe. The code that starts such
/// commands (engine/child_processes/command.h) uses these classes.
///
/// A job stays in spool's process group, so that it can prompt on the terminal. Its processes are
/// therefore found in /proc: those with the job's SPOOL_JOB in their environment, and their
/// descendants. A process that has left the session is a daemon, and is not part of the job.

#include <set>
#include <string>

#include "base/result.h"

namespace spool {

inline constexpr std::string_view kJobVariable = "SPOOL_JOB";

/// The processes of one job.
struct JobProcesses {
  std::string id;      ///< The job's value of SPOOL_JOB.
  std::set<int> pids;  ///< The processes that the last signal() found.
  /// The process that spool started, or 0 once it is reaped. It belongs to the job even if it
  /// leaves the session.
  int shell = 0;

  /// Finds the job's processes, stores them in `pids`, and sends each the signal `number` (0 sends
  /// nothing). Processes that spool may not signal are left out. Returns false if none is found.
  bool signal(int number);
  /// Sends SIGSTOP until no new process appears. Call it before killing the job, so that no process
  /// reacts to the death of another, or starts a child that would be missed.
  void freeze();
};

/// The handle of the guard, a helper process that outlives spool by a moment. When its socket to
/// spool closes, even by SIGKILL, the guard kills the jobs that it still watches, and exits.
///
/// Call start() to spawn the guard, and then watch() and forget() for each job. The class is not
/// thread-safe.
class JobGuard {
 public:
  JobGuard() = default;
  /// Closes the socket, and waits for the guard to exit.
  ~JobGuard();
  JobGuard(const JobGuard&) = delete;
  JobGuard& operator=(const JobGuard&) = delete;

  [[nodiscard]] Result<void> start();
  /// Registers the job whose SPOOL_JOB is `id`. Call it twice: with a `pid` of 0 before the job
  /// starts, and with the job's pid afterwards. `input` is the write end of the job's standard
  /// input, or -1. The guard keeps a copy of it open, so that the job cannot mistake spool's death
  /// for the end of its input.
  void watch(const std::string& id, int pid, int input = -1) const;
  /// Makes the guard close its copy of `input`, so that the job can see the end of its input.
  void close_input(const std::string& id) const { watch(id, kInputClosed); }
  /// Says that the job has ended, so that the guard leaves its remaining processes alone.
  void forget(const std::string& id) const { watch(id, kEnded); }

  // forget() and close_input() send these to the guard in place of a pid.
  static constexpr int kEnded = -1;
  static constexpr int kInputClosed = -2;

 private:
  int fd_ = -1;   ///< The socket to the guard.
  int pid_ = -1;  ///< The guard's pid.
};

/// Tells whether a signal that spool has received also reached the jobs. start() creates the
/// canary, an idle process in spool's process group. If a signal ends the canary too, it was sent
/// to the whole process group or service, as by a terminal or systemd, and so also to the jobs.
class SignalCanary {
 public:
  SignalCanary() = default;
  ~SignalCanary() { (void)was_signalled(); }
  SignalCanary(const SignalCanary&) = delete;
  SignalCanary& operator=(const SignalCanary&) = delete;

  [[nodiscard]] Result<void> start();
  /// Returns whether a signal has ended the canary. Call it once spool has received a signal: the
  /// first call makes the canary exit, and later calls repeat the first answer.
  [[nodiscard]] bool was_signalled();

 private:
  int fd_ = -1;  ///< The pipe that the canary reads. Closing it makes the canary exit.
  int pid_ = -1;
  bool signalled_ = false;
};

/// Runs the guard process, which is spool with the single argument kJobGuardWord.
[[noreturn]] void run_job_guard();
inline constexpr const char* kJobGuardWord = "__job-guard";

}  // namespace spool
