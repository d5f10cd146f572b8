#pragma once
/// Makes text that somebody else chose safe for a terminal, a log line or a metrics label.

#include <string>
#include <string_view>

namespace spool {

/// Writes control characters (C0, DEL and C1) and invalid UTF-8 as \xNN for each byte, except for
/// the ASCII characters in `keep`.
[[nodiscard]] std::string printable(std::string_view text, std::string_view keep = {});
void append_printable(std::string_view text, std::string& out, std::string_view keep = {});

}  // namespace spool
