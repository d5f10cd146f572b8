#pragma once
/// One descriptor that stands for a WaitSet, for the event loop of a program.

#include <memory>
#include <vector>

#include "backend/consumer.h"

namespace spool::api {

class WakeFd {
 public:
  [[nodiscard]] static Result<WakeFd> create();
  WakeFd(WakeFd&& other) noexcept { *this = std::move(other); }
  WakeFd& operator=(WakeFd&& other) noexcept;
  ~WakeFd();

  [[nodiscard]] int fd() const { return epoll_; }
  /// From now on it is readable when `wait` would return.
  [[nodiscard]] Result<void> follow(const WaitSet& wait);
  /// It is readable until the next follow().
  void wake();

 private:
  WakeFd() = default;
  void set_timer(int timeout_ms);

  int epoll_ = -1;
  int timer_ = -1;
  bool woken_ = false;
  std::vector<int> followed_;
};

}  // namespace spool::api
