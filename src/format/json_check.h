#pragma once
/// Whether a text is JSON, and where it stops being that.

#include <cstddef>
#include <optional>
#include <string_view>

namespace spool {

/// The first byte, from 0, at which `text` cannot be the beginning of one JSON value (RFC 8259) any
/// more; its size when it ends too early; nullopt when it is JSON. Surrogates must come in pairs.
/// Deeper nesting than kJsonDepthMax counts as an error there.
[[nodiscard]] std::optional<std::size_t> json_error_position(std::string_view text);
inline constexpr int kJsonDepthMax = 1024;

struct CompactJson {
  std::string_view json;
  std::size_t read = 0;  ///< bytes of the input
};
/// Copies the value that begins `text` without the blanks between its tokens; nullopt if it is not
/// JSON. `to` must have room for all of `text`.
[[nodiscard]] std::optional<CompactJson> compact_json(std::string_view text, char* to);

/// Of the first backslash-u escape that is half of a surrogate pair without its other half; looks
/// at escapes only.
[[nodiscard]] std::optional<std::size_t> lone_surrogate_position(std::string_view text);

/// The position after the quoted string that starts at `text[at]`, or the size if it is not closed.
[[nodiscard]] std::size_t json_string_end(std::string_view text, std::size_t at);

}  // namespace spool
