#include "runtime/stdout_backlog.h"

#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

namespace spool {

bool stdout_is_unix_socket() {
  int domain = 0;
  socklen_t size = sizeof domain;
  return ::getsockopt(STDOUT_FILENO, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 &&
         domain == AF_UNIX;
}

std::optional<std::int64_t> stdout_backlog() {
  int bytes = 0;
  if (struct stat st{}; ::fstat(STDOUT_FILENO, &st) == 0 && S_ISFIFO(st.st_mode))
    return ::ioctl(STDOUT_FILENO, FIONREAD, &bytes) == 0 ? bytes : 0;
  if (!stdout_is_unix_socket() || ::ioctl(STDOUT_FILENO, SIOCOUTQ, &bytes) != 0) return 0;
  // The kernel sets the error before it empties the queue, so poll() must come second.
  pollfd out{STDOUT_FILENO, 0, 0};
  if (::poll(&out, 1, 0) < 0 || (out.revents & POLLERR) != 0) return std::nullopt;
  if ((out.revents & POLLHUP) != 0 && unfinished_stdout_writes > 0) return std::nullopt;
  return bytes;
}

}  // namespace spool
