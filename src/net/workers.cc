#include "net/workers.h"

#include <utility>

#include "base/signals_blocked.h"
#include "net/short_turns.h"

namespace spool::net {

Workers::Workers(std::size_t threads) : workers_(threads) {
  const SignalsBlocked blocked;
  try {
    for (Worker& worker : workers_)
      threads_.emplace_back([this, &worker] { work(worker); });
  } catch (...) {
    stop();  // destroying a running thread would end the process
    throw;
  }
}

Workers::~Workers() {
  stop();
}

void Workers::run(std::function<void()> job) {
  std::unique_lock guard(mutex_);
  if (stop_) return;
  jobs_.push_back(std::move(job));
  if (idle_.empty()) return;
  Worker& worker = *idle_.back();
  idle_.pop_back();
  worker.idle = false;
  guard.unlock();
  worker.wake.notify_one();  // without the mutex, for which it would wait at once
}

void Workers::stop() {
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
    for (Worker& worker : workers_)
      worker.wake.notify_one();
  }
  for (std::thread& t : threads_)
    if (t.joinable()) t.join();
}

void Workers::work(Worker& self) {
  take_short_turns();
  std::unique_lock guard(mutex_);
  for (;;) {
    while (jobs_.empty() && !stop_) {
      self.idle = true;
      idle_.push_back(&self);
      self.wake.wait(guard, [&] { return stop_ || !self.idle; });
    }
    if (jobs_.empty()) return;
    const auto job = std::move(jobs_.front());
    jobs_.pop_front();
    guard.unlock();
    job();
    guard.lock();
  }
}

}  // namespace spool::net
