#pragma once
/// The process that stores a job's reports. A report can hang on a lock, a disk or a broker, and a
/// thread in that state could neither be ended nor be kept apart from the job's own locks, clients
/// and transactions. A process can be killed, which is as safe as the kill of any producer.

#include <functional>
#include <optional>
#include <string>
#include <sys/types.h>

#include "base/result.h"

namespace spool {

/// For one thread at a time. The process ends with its parent.
class ReportProcess {
 public:
  struct Work {
    /// Stores the report that send() was given.
    std::function<Result<void>(const std::string& report)> store;
    std::function<void()> before_exit;
  };

  /// Forks, so call it before any thread is started. If that fails, so does every report.
  explicit ReportProcess(const Work& work);
  /// Kills the process if it still runs.
  ~ReportProcess();
  ReportProcess(const ReportProcess&) = delete;
  ReportProcess& operator=(const ReportProcess&) = delete;

  /// Does not block. Reports are stored in order, and each gets one answer.
  void send(const std::string& report);
  [[nodiscard]] int unanswered() const { return unanswered_; }
  /// The answer to the oldest of those; nullopt if it does not come within `ms`.
  [[nodiscard]] std::optional<Result<void>> await_answer(std::int64_t ms);
  /// After the last answer: gives Work::before_exit up to `ms`.
  void await_exit(std::int64_t ms);

 private:
  pid_t pid_ = -1;
  int socket_ = -1;
  int unanswered_ = 0;
  std::optional<Error> broken_;  ///< then the answer to every report
};

}  // namespace spool
