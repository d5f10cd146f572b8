#include "runtime/write_all.h"

#include <algorithm>
#include <cerrno>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <climits>

#include "backend/signals.h"
#include "base/clock.h"
#include "runtime/output.h"
#include "runtime/stdout_backlog.h"

namespace spool {
namespace {

/// After a signal a reader of our output that takes nothing for so long is given up.
constexpr std::int64_t kStalledMs = 250;
/// A pipe that polls as writable takes so much without waiting.
constexpr std::size_t kPieceBytes = PIPE_BUF;

bool is_file(int fd) {
  struct stat st{};
  return ::fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
}

/// Up to the last line end within one piece, where there is one.
std::string_view whole_lines(std::string_view text) {
  if (text.size() <= kPieceBytes) return text;
  const std::size_t end = text.rfind('\n', kPieceBytes - 1);
  return text.substr(0, end == std::string_view::npos ? kPieceBytes : end + 1);
}

/// Waits until `fd` takes bytes, or `until_ms`.
bool wait_writable(int fd, std::int64_t until_ms) {
  for (;;) {
    const std::int64_t left = until_ms - steady_ms();
    pollfd p{fd, POLLOUT, 0};
    const int n = ::poll(&p, 1, static_cast<int>(std::max<std::int64_t>(left, 0)));
    if (n > 0) return true;  // or an error, which write will tell
    if (left <= 0) return false;
  }
}

/// What is left to write when a signal came: as long as it is taken, and not for long. Where it
/// stops between two lines it does.
bool write_rest(int fd, std::string_view text, std::atomic<std::int64_t>* written) {
  const std::int64_t end_ms = steady_ms() + kSignalGraceMs - ms_since_signal();
  std::int64_t taken_ms = steady_ms();
  while (!text.empty()) {
    if (!wait_writable(fd, std::min(taken_ms + kStalledMs, end_ms)) || signal_overdue()) {
      errno = EINTR;
      return false;
    }
    const std::string_view piece = whole_lines(text);
    const ssize_t n = ::write(fd, piece.data(), piece.size());
    if (n < 0) {
      if (errno == EINTR || errno == EAGAIN) continue;
      return false;
    }
    text.remove_prefix(static_cast<std::size_t>(n));
    if (written != nullptr) *written += n;
    taken_ms = steady_ms();
  }
  return true;
}

bool write_whole(int fd, std::string_view text, std::atomic<std::int64_t>* written) {
  while (!text.empty()) {
    if (pending_signal() != 0 && !is_file(fd)) return write_rest(fd, text, written);
    const ssize_t n = ::write(fd, text.data(), text.size());
    if (n >= 0) {
      text.remove_prefix(static_cast<std::size_t>(n));
      if (written != nullptr) *written += n;
    } else if (errno == EAGAIN) {
      // Somebody, mostly at the other end, made our output non-blocking.
      pollfd p{fd, POLLOUT, 0};
      (void)::poll(&p, 1, -1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

}  // namespace

bool write_all(int fd, std::string_view text, std::atomic<std::int64_t>* written) {
  if (fd != STDOUT_FILENO) return write_whole(fd, text, written);
  ++unfinished_stdout_writes;
  if (!write_whole(fd, text, written)) return false;
  --unfinished_stdout_writes;
  return true;
}

bool write_shown(std::string_view text) {
  static const bool terminal = ::isatty(STDOUT_FILENO) == 1;
  return terminal ? write_all(STDOUT_FILENO, escape_for_terminal(text))
                  : write_all(STDOUT_FILENO, text);
}

}  // namespace spool
