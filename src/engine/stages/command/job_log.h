#pragma once
/// Shows the user what the command of --exec or --pipe is doing. It appends a JSON line to the file
/// of --joblog for each finished attempt, and lists the running jobs when spool gets SIGUSR1. Each
/// Runner that starts commands owns one JobLog.

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "engine/child_processes/process.h"
#include "runtime/record_counters.h"

namespace spool {

/// All methods are for the runner's thread. On SIGUSR1, the thread of RecordCounters prints the
/// list of running jobs, with or without --joblog. Times are on the steady clock.
class JobLog {
 public:
  /// Registers for SIGUSR1 with the record counters, which must outlive this.
  JobLog(RecordCounters& counters, Reporter reporter);
  ~JobLog();
  JobLog(const JobLog&) = delete;
  JobLog& operator=(const JobLog&) = delete;

  /// Opens the file for appending, and creates it if necessary. It does nothing without a path, or
  /// if the file is open already.
  [[nodiscard]] Result<void> open(const std::optional<std::string>& path);
  /// Returns whether a file is open.
  [[nodiscard]] bool logs() const { return fd_ >= 0; }

  /// Adds the job with that number to the list of running jobs, or updates its entry. `at`
  /// describes the job's first record, and `since_ms` is when the attempt began.
  void running(std::int64_t job, const JobVariables& at, std::int64_t records,
               std::int64_t since_ms);
  /// Removes the job from the list.
  void ended(std::int64_t job);
  /// Buffers the line for an attempt that has just ended with that exit status. It does nothing
  /// unless logs().
  void add(const JobVariables& at, std::int64_t records, int status, std::int64_t since_ms);
  /// Writes the buffered lines, and drops them even if the write fails. The destructor does not
  /// flush.
  [[nodiscard]] Result<void> flush();

 private:
  struct Running {
    TopicPartition at;
    Offset offset;
    std::int64_t records = 0;
    std::int64_t attempt = 0;
    std::int64_t since_ms = 0;
  };
  void list();

  RecordCounters& counters_;
  const Reporter reporter_;
  std::string path_;
  int fd_ = -1;
  std::string lines_;                        ///< These lines wait for flush().
  std::mutex mutex_;                         ///< It guards `running_`.
  std::map<std::int64_t, Running> running_;  ///< The key is the job's number.
};

}  // namespace spool
