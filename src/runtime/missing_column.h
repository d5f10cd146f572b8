#pragma once
/// The error of --to-table about a field without a column. A job's report shows no text of a
/// record, but names this cause, because every later record may have it too.

#include <string_view>

namespace spool {

/// The error's text is "table 'NAME'", these words, and the field.
inline constexpr std::string_view kHasNoColumn = "has no column for the field";

}  // namespace spool
