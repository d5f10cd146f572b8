#pragma once
/// Decodes text files that users write: configs, offset plans and the like. Not for payloads.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool {

/// Returns the text without a byte order mark and with LF for every CRLF and CR. UTF-16 of either
/// byte order becomes UTF-8; other bytes are kept as they are. Errc::kInvalid, naming the file
/// `name`, for UTF-32, malformed UTF-16 or a NUL character.
[[nodiscard]] Result<std::string> decode_text(std::string_view bytes, std::string_view name);

/// Appends `units` as UTF-8. Stops and returns false at an unpaired surrogate.
[[nodiscard]] bool append_utf16(std::u16string_view units, std::string& out);

}  // namespace spool
