#pragma once
/// Counts and sizes for messages.

#include <cstdint>
#include <string>

namespace spool {

/// "12.3 MiB".
[[nodiscard]] std::string human_bytes(std::int64_t bytes);
/// "30,000".
[[nodiscard]] std::string human_count(std::int64_t count);

}  // namespace spool
