#include "runtime/crew.h"

#include <algorithm>
#include <cstdlib>
#include <sched.h>
#include <string>

#include "runtime/child.h"
#include "runtime/process_limits.h"

namespace spool {

namespace {

constexpr std::size_t kSizeMax = 8;  // each has its own memory for what it works on

std::size_t usable_cores() {
  // Tests need more threads than their machine has cores.
  if (const auto given = environment("SPOOL_TEST_CORES"))
    return std::strtoul(given->c_str(), nullptr, 10);
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0)
    return std::min(kSizeMax, quota_cores());
  return std::min({static_cast<std::size_t>(CPU_COUNT(&allowed)), kSizeMax, quota_cores()});
}

}  // namespace

std::size_t Crew::default_size() {
  static const std::size_t cores = std::clamp<std::size_t>(usable_cores(), 1, kSizeMax);
  return cores;
}

Crew::~Crew() {
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
  }
  changed_.notify_all();
  for (std::thread& t : threads_)
    t.join();
}

void Crew::ask(const std::shared_ptr<SharedWork>& work) {
  {
    const std::lock_guard guard(mutex_);
    if (std::find(works_.begin(), works_.end(), work) == works_.end()) works_.push_back(work);
    ++asked_;
    while (threads_.size() + 1 < size())
      threads_.emplace_back([this] { help(); });
  }
  changed_.notify_all();
}

void Crew::forget(const std::shared_ptr<SharedWork>& work) {
  const std::lock_guard guard(mutex_);
  std::erase(works_, work);
}

void Crew::help() {
  std::unique_lock guard(mutex_);
  while (!stop_) {
    const std::uint64_t asked = asked_;
    auto works = works_;
    guard.unlock();
    const bool did =
        std::any_of(works.begin(), works.end(), [](const auto& work) { return work->help(); });
    works.clear();  // what is forgotten must not live on in who waits
    guard.lock();
    if (!did) changed_.wait(guard, [&] { return stop_ || asked_ != asked; });
  }
}

}  // namespace spool
