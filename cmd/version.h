#pragma once
/// What --version prints.

#include <string>

namespace spool {

/// With `libraries`, also a line for each library that is loaded on demand: its name, then its
/// version or "missing". That loads them all.
[[nodiscard]] std::string version_text(bool libraries);

}  // namespace spool
