#include "backend/worker.h"

#include "base/clock.h"
#include "base/signals_blocked.h"

namespace spool {

Worker::~Worker() {
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
  }
  given_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void Worker::run(std::function<void()> job) {
  if (time_is_simulated()) return job();
  {
    const std::lock_guard guard(mutex_);
    if (!thread_.joinable()) {
      const SignalsBlocked blocked;
      thread_ = std::thread([this] { loop(); });  // if this throws, the job never runs
    }
    jobs_.push_back(std::move(job));
  }
  given_.notify_one();
}

void Worker::loop() {
  std::unique_lock guard(mutex_);
  for (;;) {
    given_.wait(guard, [&] { return stop_ || !jobs_.empty(); });
    if (jobs_.empty()) return;
    const std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    guard.unlock();
    job();
    guard.lock();
  }
}

}  // namespace spool
