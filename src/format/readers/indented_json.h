#pragma once
/// Recognizes text that begins with a JSON value on several lines, as jq prints it without -c.
/// Splitting such text into lines would store fragments, so produce and the runners refuse it.

#include <cstddef>
#include <optional>
#include <string_view>

#include "base/result.h"

namespace spool {

/// Only so much of the text is examined.
inline constexpr std::size_t kIndentedJsonProbeBytes = std::size_t{64} << 10;

inline constexpr const char* kStoreLinesHint = "to store the lines, add -l";

/// Returns whether the first line of `start` opens an object or array, and the next lines continue
/// it as valid JSON. Returns nullopt if only more text can tell; at the end of the text, that means
/// no.
[[nodiscard]] std::optional<bool> begins_indented_json(std::string_view start);

/// Returns the refusal of an input of produce, which the message calls `name`.
[[nodiscard]] Error indented_input_error(std::string_view name);

}  // namespace spool
