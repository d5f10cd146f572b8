#pragma once
/// Decides whether --jq and --csv '*' may filter out a blank value on which they fail, as jq skips
/// a blank line. They may not in a compacted topic. There the value replaces its key's row, so
/// dropping it would leave the old row in the output.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "backend/backend.h"

namespace spool {

[[nodiscard]] inline bool is_blank_value(std::string_view value) {
  return value.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

/// Returns whether a topic is compacted, or does not show whether it is.
using IsCompacted = std::function<bool(const std::string& topic)>;

/// The function asks `backend`, which it borrows, at most once a minute for each topic. It is for
/// the thread that reads records.
[[nodiscard]] IsCompacted compacted_topics_of(Backend& backend);

}  // namespace spool
