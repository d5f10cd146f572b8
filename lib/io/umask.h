#pragma once
/// Fs gives a new file the very mode that it is asked for. Files outside a log directory obey the
/// umask instead.

#include <cstdint>
#include <sys/stat.h>

namespace spool {

[[nodiscard]] inline std::uint32_t under_umask(std::uint32_t mode) {
  // The umask can be read only by setting it. What another thread creates meanwhile is private.
  static const mode_t mask = [] {
    const mode_t before = ::umask(0077);
    ::umask(before);
    return before;
  }();
  return mode & ~mask;
}

}  // namespace spool
