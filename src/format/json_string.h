#pragma once
/// Reads a text that is one JSON string, such as a key that a schema has decoded.

#include <optional>
#include <string>
#include <string_view>

namespace spool {

/// The contents of a JSON string; nullopt for any other text.
[[nodiscard]] std::optional<std::string> unquote_json(std::string_view text);

}  // namespace spool
