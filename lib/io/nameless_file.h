#pragma once
/// Temporary files that need no cleaning up.

#include <string>

#include "base/result.h"

namespace spool {

/// An unlinked file in `dir`, open for reading and writing, and closed on exec.
[[nodiscard]] Result<int> open_nameless(const std::string& dir);

}  // namespace spool
