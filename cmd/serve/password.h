#pragma once
/// Reads a new password without showing it.

#include <string>

#include "base/result.h"

namespace spool {

/// From the file at `path`, which may be a pipe; "-" is stdin. A terminal is prompted twice,
/// without echo. A byte order mark and trailing line ends are removed. Errc::kInvalid or
/// Errc::kTooLarge unless that leaves one short line of UTF-8.
[[nodiscard]] Result<std::string> read_password(const std::string& path);

}  // namespace spool
