#include "api/linger.h"

namespace spool::api {

Linger::Linger(std::chrono::milliseconds delay, std::function<bool()> flush)
    : delay_(delay), flush_(std::move(flush)), thread_([this] { run(); }) {}

Linger::~Linger() {
  {
    const auto held = hold();
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void Linger::note_record() {
  if (due_) return;
  due_ = std::chrono::steady_clock::now() + delay_;
  changed_.notify_one();
}

void Linger::run() {
  constexpr std::chrono::milliseconds kRetry{2};
  for (auto held = hold();;) {
    changed_.wait(held, [this] { return stopping_ || due_; });
    if (stopping_ || changed_.wait_until(held, *due_, [this] { return stopping_; })) return;
    due_.reset();
    if (!flush_()) due_ = std::chrono::steady_clock::now() + kRetry;
  }
}

}  // namespace spool::api
