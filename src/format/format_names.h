#pragma once
/// Formats by name, which other programs take and -F does not.

#include <cstdint>
#include <string_view>

#include "base/reporter.h"
#include "base/result.h"

namespace spool {

enum class FormatUse : std::uint8_t { kInput, kOutput };

/// Errc::kUsage for "json" and its like: as a format it would be nothing but these letters.
[[nodiscard]] Result<void> refuse_format_name(std::string_view format, FormatUse use);

/// Reports each `%h{NAME}` of an output format, which does not select a header.
void warn_of_header_names(std::string_view format, const Reporter& reporter);

}  // namespace spool
