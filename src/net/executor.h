#pragma once
/// Runs jobs that may wait for a disk: a thread pool in the broker, an event queue in a simulator.

#include <functional>

namespace spool::net {

class Executor {
 public:
  virtual ~Executor() = default;
  /// Never runs the job within this call, so the caller may hold locks.
  virtual void run(std::function<void()> job) = 0;
};

}  // namespace spool::net
