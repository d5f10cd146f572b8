#pragma once
/// Text files with a checksum whose format has several versions.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool {

/// The lines between `spool KIND VERSION` and the checksum. Errc::kUnsupported unless the version
/// is from 1 to `newest`.
[[nodiscard]] Result<std::string_view> versioned_body(std::string_view text, std::string_view kind,
                                                      int newest, const std::string& path);

}  // namespace spool
