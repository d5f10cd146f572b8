#pragma once
/// The child process that stores the reports of a command with --name, on behalf of JobReporter.
///
/// Storing a report can hang on a lock, a disk or a broker. A hung thread could not be ended, nor
/// kept apart from the job's own locks, clients and transactions. A process can be killed, as
/// safely as any producer.

#include <functional>
#include <optional>
#include <string>
#include <sys/types.h>

#include "base/result.h"

namespace spool {

/// The parent's handle of that process, for one thread at a time. The child blocks all signals, so
/// that it can still report a Ctrl-C, and is killed when its parent dies.
class ReportProcess {
 public:
  /// The functions that run in the child.
  struct Work {
    /// Stores a report that send() was given. Its result is the answer to that report.
    std::function<Result<void>(const std::string& report)> store;
    /// Runs after the last report, before the child exits.
    std::function<void()> before_exit;
  };

  /// Forks, so call it before any thread is started. If the fork fails, every report fails.
  explicit ReportProcess(const Work& work);
  /// Kills the child if it still runs, and does not wait for it.
  ~ReportProcess();
  ReportProcess(const ReportProcess&) = delete;
  ReportProcess& operator=(const ReportProcess&) = delete;

  /// Sends a report without blocking. Reports are stored in order, and each gets one answer.
  void send(const std::string& report);
  /// Returns the number of reports whose answer await_answer() has not returned yet.
  [[nodiscard]] int unanswered() const { return unanswered_; }
  /// Returns the answer to the oldest unanswered report, or nullopt if it does not come within
  /// `ms`. There must be such a report.
  [[nodiscard]] std::optional<Result<void>> await_answer(std::int64_t ms);
  /// Asks the child to exit, and waits up to `ms` for that, so that Work::before_exit can finish.
  /// It does nothing while a report is unanswered.
  void await_exit(std::int64_t ms);

 private:
  pid_t pid_ = -1;
  int socket_ = -1;
  int unanswered_ = 0;
  /// Says why the child cannot be reached. Once set, it is the answer to every report.
  std::optional<Error> broken_;
};

}  // namespace spool
