#pragma once
/// Descriptors that a child of fork() does not keep. It would otherwise hold their locks and
/// connections for as long as it lives, even after its parent has died.

#include <cstdint>
#include <functional>

namespace spool {

/// Returns what `open` returns, and keeps its errno. In a child the descriptor is one on which
/// every call fails. Thread-safe.
[[nodiscard]] int open_unforked(const std::function<int()>& open);
void close_unforked(int fd);

/// Differs between a process and the children that it forks after the first call.
[[nodiscard]] std::uint32_t fork_depth();

}  // namespace spool
