#include "backend/directory/io_pool.h"

#include <algorithm>
#include <utility>

#include "backend/signals.h"
#include "base/clock.h"

namespace spool {

IoPool::~IoPool() {
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
  }
  queued_.notify_all();
  for (std::thread& thread : threads_)
    thread.join();
}

std::vector<Result<void>> IoPool::run(std::size_t count, const Task& task) {
  constexpr std::size_t kIoThreadsMax = 15;
  constexpr std::size_t kTasksPerThread = 4;
  Job job{task, std::vector<Result<void>>(count)};
  std::unique_lock guard(mutex_);
  if (count >= kTasksPerThread && !time_is_simulated()) {
    try {
      while (threads_.size() < std::min(count / kTasksPerThread, kIoThreadsMax))
        threads_.emplace_back([this] { work(); });
    } catch (const std::exception&) {  // the threads that exist do the work
    }
    jobs_.push_back(&job);
    queued_.notify_all();
  }
  while (job.started < count)
    run_next(job, guard);
  finished_.wait(guard, [&] { return job.finished == count; });
  return std::move(job.results);
}

void IoPool::run_next(Job& job, std::unique_lock<std::mutex>& guard) {
  const std::size_t index = job.started++;
  if (job.started == job.results.size()) std::erase(jobs_, &job);
  guard.unlock();
  Result<void> result;
  try {
    result = job.task(index);
  } catch (const std::exception&) {
    result = fail(current_exception_error());
  }
  guard.lock();
  job.results[index] = std::move(result);
  if (++job.finished == job.results.size()) finished_.notify_all();
}

void IoPool::work() {
  const NudgedThread interruptible;  // a task may wait for a lock that a stopped process holds
  std::unique_lock guard(mutex_);
  for (;;) {
    queued_.wait(guard, [&] { return stop_ || !jobs_.empty(); });
    if (stop_) return;
    run_next(*jobs_.front(), guard);
  }
}

}  // namespace spool
