#include "replication/quorum/disk.h"

#include <utility>

namespace spool::quorum {

Disk::Disk(std::unique_ptr<LogFile> log, std::function<void(const Error&)> on_failure)
    : log_(std::move(log)), on_failure_(std::move(on_failure)), thread_([this] { work(); }) {}

Disk::~Disk() {
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void Disk::run(Job job, std::function<void()> done) {
  {
    const std::lock_guard guard(mutex_);
    tasks_.push_back({std::move(job), std::move(done)});
  }
  changed_.notify_one();
}

void Disk::work() {
  while (true) {
    std::deque<Task> tasks;
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return stop_ || !tasks_.empty(); });
      if (tasks_.empty()) return;
      tasks.swap(tasks_);
    }
    for (const Task& task : tasks)
      if (const Result<void> done = task.job(*log_); !done) on_failure_(done.error());
    if (const Result<void> synced = log_->flush(); !synced) on_failure_(synced.error());
    for (const Task& task : tasks)
      if (task.done) task.done();
  }
}

}  // namespace spool::quorum
