#pragma once
/// Runs blocking file operations on many partitions concurrently. A disk serves concurrent syncs
/// with one flush, so the number of threads does not depend on the number of cores.

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "base/result.h"

namespace spool {

/// Thread-safe. Threads start on demand; the main thread must destroy the pool (see NudgedThread).
class IoPool {
 public:
  using Task = std::function<Result<void>(std::size_t)>;

  IoPool() = default;
  ~IoPool();
  IoPool(const IoPool&) = delete;
  IoPool& operator=(const IoPool&) = delete;

  /// Returns the results of task(0) to task(count - 1). The calling thread takes part, so it makes
  /// progress even while another caller's tasks block the pool.
  [[nodiscard]] std::vector<Result<void>> run(std::size_t count, const Task& task);

 private:
  struct Job {
    const Task& task;
    std::vector<Result<void>> results;
    std::size_t started = 0;
    std::size_t finished = 0;
  };
  void run_next(Job& job, std::unique_lock<std::mutex>& guard);
  void work();

  std::mutex mutex_;  ///< guards all below, and the jobs
  std::condition_variable queued_;
  std::condition_variable finished_;
  std::deque<Job*> jobs_;  ///< those with tasks left to start
  std::vector<std::thread> threads_;
  bool stop_ = false;
};

}  // namespace spool
