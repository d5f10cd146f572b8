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
  struct Worker {
    std::condition_variable wake;
    bool idle = false;  ///< it is in `idle_`
  };

  void work(Worker& self);

  std::mutex mutex_;  ///< guards all below
  std::vector<Worker> workers_;
  /// The last one is woken first, so a light load stays on few threads. malloc keeps a cache and
  /// freed pages for each thread that has worked.
  std::vector<Worker*> idle_;
  std::deque<std::function<void()>> jobs_;
  bool stop_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace spool::net
