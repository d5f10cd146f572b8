#include "runtime/watched_pipe.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <utility>

#include <climits>

#include "backend/signals.h"
#include "base/clock.h"
#include "runtime/output.h"
#include "runtime/write_all.h"

namespace spool {
namespace {

/// No event says that a pipe has become empty, so it is polled at intervals between these two.
constexpr long kFirstLookNs = 20'000;
constexpr long kLongestLookNs = 10'000'000;
/// A pipe that other processes write to may never become empty, so the last record waits this long.
constexpr std::int64_t kSharedPipeMs = 5000;
/// After a signal, a reader that takes nothing for this long is given up.
constexpr std::int64_t kSignalStallMs = 250;

int bytes_in_pipe() {
  int waiting = 0;
  return ::ioctl(STDOUT_FILENO, FIONREAD, &waiting) == 0 ? waiting : 0;
}

}  // namespace

WatchedPipe::WatchedPipe(std::atomic<std::int64_t>& written, std::function<void()> on_hold)
    : written_(written),
      on_hold_(std::move(on_hold)),
      capacity_(std::max(::fcntl(STDOUT_FILENO, F_GETPIPE_SZ), PIPE_BUF)) {}

WatchedPipe::Reader WatchedPipe::reader() {
  const std::lock_guard guard(reader_mutex_);
  std::unique_lock exact(pipe_mutex_, std::try_to_lock);
  // A reader can take the last record and leave before the write has returned. No write blocks
  // then, and this look may be the last.
  if (!exact && stdout_is_closed()) exact.lock();
  if (const std::int64_t taken = exact ? written_ - bytes_in_pipe() : 0; taken > reader_.taken)
    reader_ = {taken, reader_.taken, steady_ms()};
  reader_.has_last = reader_.taken == written_ && reader_.taken > last_record_;
  return reader_;
}

/// Writes no more at a time than the pipe has room for, because no look is possible during a write.
bool WatchedPipe::write(std::string_view text) {
  const std::int64_t began_ms = steady_ms();
  for (timespec pause{0, kFirstLookNs}; !text.empty();) {
    const Reader now = reader();
    const Mode mode = mode_;
    const std::int64_t waiting = written_ - now.taken;
    const std::int64_t before_last = last_record_ - written_;
    const std::int64_t stalled_ms = steady_ms() - std::max(began_ms, now.read_ms);
    const bool is_shared = stalled_ms >= kSharedPipeMs && bytes_in_pipe() > waiting;
    const bool holds = mode == Mode::kHolding && before_last == 0 && waiting > 0 && !is_shared;
    pollfd out{STDOUT_FILENO, static_cast<short>(holds ? 0 : POLLOUT), 0};
    if (::ppoll(&out, 1, &pause, nullptr) <= 0) {
      errno = EINTR;
      if (mode == Mode::kLeaving) return false;
      if (!holds && pending_signal() != 0 && (stalled_ms >= kSignalStallMs || signal_overdue()))
        return false;
      pause.tv_nsec = std::min(2 * pause.tv_nsec, kLongestLookNs);
      continue;
    }
    std::int64_t size = std::max<std::int64_t>(capacity_ - waiting - PIPE_BUF, PIPE_BUF);
    if (before_last > 0) size = std::min(size, before_last);
    const std::string_view piece = text.substr(0, static_cast<std::size_t>(size));
    if (const std::lock_guard exact(pipe_mutex_); !write_all(STDOUT_FILENO, piece, &written_))
      return false;
    text.remove_prefix(piece.size());
    pause.tv_nsec = kLongestLookNs;
    if (!holds_last_record()) continue;
    pause.tv_nsec = kFirstLookNs;
    on_hold_();
  }
  return true;
}

}  // namespace spool
