#pragma once
/// Finds out how much of standard output still waits for its reader, whichever process wrote it.

#include <atomic>
#include <cstdint>
#include <optional>

namespace spool {

/// write_all() counts its writes to standard output that are under way or have failed.
inline std::atomic<int> unfinished_stdout_writes{0};

/// Returns whether standard output is a Unix socket, which ksh and Node.js use in place of a pipe.
[[nodiscard]] bool stdout_is_unix_socket();

/// Returns at least the number of unread bytes in the pipe or the Unix socket on standard output,
/// and 0 only if there are none. For any other output it returns 0.
///
/// A socket discards its unread bytes when the reader closes it, and the result is then nullopt.
/// Only a pending error shows that, and a write that was blocked takes the error away. This
/// function knows about spool's own writes, but not about those of other processes.
[[nodiscard]] std::optional<std::int64_t> stdout_backlog();

}  // namespace spool
