#include "io/unforked.h"

#include <atomic>
#include <fcntl.h>
#include <memory>
#include <mutex>
#include <pthread.h>
#include <shared_mutex>
#include <unistd.h>
#include <vector>

namespace spool {
namespace {

struct Unforked {
  std::shared_mutex forking;  ///< keeps fork() from falling between an open and its entry
  std::mutex mutex;           ///< guards `is_ours`
  std::vector<bool> is_ours;  ///< by descriptor
  std::atomic<std::uint32_t> depth{0};
};

Unforked& unforked();

void disown_in_child() {
  Unforked& all = unforked();
  ++all.depth;
  std::construct_at(&all.forking);  // only the thread that locked it may unlock it
  // The numbers stay taken, so that a stale object cannot close a file of the child.
  const int dead = ::open("/", O_PATH | O_CLOEXEC);
  for (std::size_t i = 0; i < all.is_ours.size(); ++i) {
    const int fd = static_cast<int>(i);
    if (all.is_ours[i] && ::dup3(dead, fd, O_CLOEXEC) < 0) ::close(fd);
  }
  all.is_ours.clear();
  if (dead >= 0) ::close(dead);
}

/// Never destroyed, because other threads may close files during exit.
Unforked& unforked() {
  static Unforked* const all = [] {
    auto made = std::make_unique<Unforked>();
    const auto before = [] { unforked().forking.lock(); };
    const auto after = [] { unforked().forking.unlock(); };
    if (::pthread_atfork(before, after, disown_in_child) != 0) throw std::bad_alloc();
    return made.release();
  }();
  return *all;
}

}  // namespace

int open_unforked(const std::function<int()>& open) {
  Unforked& all = unforked();
  const std::shared_lock no_fork(all.forking);
  const int fd = open();
  if (fd < 0) return fd;
  const auto at = static_cast<std::size_t>(fd);
  const std::lock_guard guard(all.mutex);
  try {
    if (at >= all.is_ours.size()) all.is_ours.resize(2 * at + 1);
  } catch (const std::bad_alloc&) {
    ::close(fd);
    throw;
  }
  all.is_ours[at] = true;
  return fd;
}

void close_unforked(int fd) {
  Unforked& all = unforked();
  const std::shared_lock no_fork(all.forking);
  {
    const std::lock_guard guard(all.mutex);
    if (const auto at = static_cast<std::size_t>(fd); at < all.is_ours.size())
      all.is_ours[at] = false;
  }
  ::close(fd);
}

std::uint32_t fork_depth() {
  return unforked().depth;
}

}  // namespace spool
