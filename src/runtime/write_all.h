#pragma once
/// Writing to a descriptor whose reader may be slow, or a terminal.

#include <atomic>
#include <cstdint>
#include <string_view>

namespace spool {

/// Writes all of `text` to a descriptor; false when it cannot (errno says why). A signal that came
/// ends it early with EINTR: when nothing is taken any more, and within a second.
[[nodiscard]] bool write_all(int fd, std::string_view text,
                             std::atomic<std::int64_t>* written = nullptr);
/// As write_all() to stdout, but a terminal gets control characters escaped.
[[nodiscard]] bool write_shown(std::string_view text);

}  // namespace spool
