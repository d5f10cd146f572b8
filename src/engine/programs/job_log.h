#pragma once
/// Shows the jobs of --exec: the finished attempts in --joblog, and the running ones on SIGUSR1.

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "engine/programs/process.h"
#include "runtime/record_counters.h"

namespace spool {

/// For one thread; the account's thread lists the running jobs.
class JobLog {
 public:
  JobLog(RecordCounters& account, Reporter reporter);
  ~JobLog();
  JobLog(const JobLog&) = delete;
  JobLog& operator=(const JobLog&) = delete;

  [[nodiscard]] Result<void> open(const std::optional<std::string>& path);
  [[nodiscard]] bool logs() const { return fd_ >= 0; }

  /// Replaces what is shown of a job. `at` is its first record; the time is the steady clock's.
  void running(std::int64_t job, const JobVariables& at, std::int64_t records,
               std::int64_t since_ms);
  void ended(std::int64_t job);
  /// Buffers the line of an attempt.
  void add(const JobVariables& at, std::int64_t records, int status, std::int64_t since_ms);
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

  RecordCounters& account_;
  const Reporter reporter_;
  std::string path_;
  int fd_ = -1;
  std::string lines_;
  std::mutex mutex_;  ///< guards `running_`
  std::map<std::int64_t, Running> running_;
};

}  // namespace spool
