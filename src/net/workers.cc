#include "net/workers.h"

#include <utility>

#include "base/signals_blocked.h"
#include "net/short_turns.h"

namespace spool::net {

Workers::Workers(std::size_t threads) {
  const SignalsBlocked blocked;
  try {
    for (std::size_t i = 0; i < threads; ++i)
      threads_.emplace_back([this] { work(); });
  } catch (...) {
    stop();  // destroying a running thread would end the process
    throw;
  }
}

Workers::~Workers() {
  stop();
}

void Workers::run(std::function<void()> job) {
  {
    const std::lock_guard guard(mutex_);
    if (stop_) return;
    jobs_.push_back(std::move(job));
  }
  changed_.notify_one();  // without the mutex, for which it would wait at once
}

void Workers::stop() {
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
    changed_.notify_all();
  }
  for (std::thread& t : threads_)
    if (t.joinable()) t.join();
}

void Workers::work() {
  take_short_turns();
  std::unique_lock guard(mutex_);
  for (;;) {
    changed_.wait(guard, [this] { return stop_ || !jobs_.empty(); });
    if (jobs_.empty()) return;
    const auto job = std::move(jobs_.front());
    jobs_.pop_front();
    guard.unlock();
    job();
    guard.lock();
  }
}

}  // namespace spool::net
