#include "api/wake_fd.h"

#include <cerrno>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>
#include <utility>

namespace spool::api {
namespace {

Result<void> add_to_epoll(int epoll, int fd) {
  epoll_event event{};
  event.events = EPOLLIN;
  if (::epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0 || errno == EEXIST) return {};
  return fail(system_error(errno, "cannot add a descriptor to an epoll instance"));
}

}  // namespace

Result<WakeFd> WakeFd::create() {
  WakeFd out;
  out.epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (out.epoll_ >= 0) out.timer_ = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  if (out.timer_ < 0) return fail(system_error(errno, "cannot create the reader's descriptor"));
  TRY(add_to_epoll(out.epoll_, out.timer_));
  return out;
}

WakeFd& WakeFd::operator=(WakeFd&& other) noexcept {
  std::swap(epoll_, other.epoll_);
  std::swap(timer_, other.timer_);
  std::swap(woken_, other.woken_);
  followed_.swap(other.followed_);
  return *this;
}

WakeFd::~WakeFd() {
  for (const int fd : {epoll_, timer_})
    if (fd >= 0) ::close(fd);
}

/// Setting a timer also clears its expirations.
void WakeFd::set_timer(int timeout_ms) {
  itimerspec time{};
  if (timeout_ms >= 0) time.it_value = {timeout_ms / 1000, timeout_ms % 1000 * 1'000'000L + 1};
  ::timerfd_settime(timer_, 0, &time, nullptr);
}

Result<void> WakeFd::follow(const WaitSet& wait) {
  // A number may have been closed and reused since, so all are replaced.
  for (const int fd : std::exchange(followed_, {}))
    ::epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr);
  for (const pollfd& entry : wait.fds) {
    if (entry.fd < 0) continue;
    TRY(add_to_epoll(epoll_, entry.fd));
    followed_.push_back(entry.fd);
  }
  set_timer(wait.timeout_ms);
  woken_ = false;
  return {};
}

void WakeFd::wake() {
  if (!std::exchange(woken_, true)) set_timer(0);
}

}  // namespace spool::api
