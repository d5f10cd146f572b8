#include "cli/crew.h"

#include <algorithm>

namespace spool {

namespace {

constexpr std::size_t kSizeMax = 8;  // each has its own memory for what it works on

}  // namespace

Crew::Crew(std::size_t size)
    : size_(size > 0 ? size
                     : std::clamp<std::size_t>(std::thread::hardware_concurrency(), 1, kSizeMax)) {}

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
    while (threads_.size() + 1 < size_)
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
