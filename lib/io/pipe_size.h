#pragma once
/// The capacity of a pipe.

#include <fcntl.h>

namespace spool {

/// Makes the pipe hold at least `bytes`, and never narrows it. Returns false if `fd` is no pipe, or
/// if the user's quota forbids that size.
[[nodiscard]] inline bool widen_pipe(int fd, int bytes) {
  return ::fcntl(fd, F_GETPIPE_SZ) >= bytes || ::fcntl(fd, F_SETPIPE_SZ, bytes) >= bytes;
}

}  // namespace spool
