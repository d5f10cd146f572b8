#pragma once
/// A few threads for what may wait for a disk, so that loops do not.

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "net/executor.h"

namespace spool::net {

/// Thread-safe.
class Workers final : public Executor {
 public:
  explicit Workers(std::size_t threads);
  /// As stop().
  ~Workers() override;
  /// Jobs begin in the order of the calls; after stop() they are dropped.
  void run(std::function<void()> job) override;
  /// Waits for the jobs that were begun or wait.
  void stop();

 private:
  void work();

  std::mutex mutex_;  ///< guards all below
  std::condition_variable changed_;
  std::deque<std::function<void()>> jobs_;
  bool stop_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace spool::net
