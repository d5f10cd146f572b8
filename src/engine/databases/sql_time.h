#pragma once
/// Converts the dates and times of sql_value.h, for PostgreSQL. The server reads most of them. This
/// rewrites or refuses those that it would take for another time.

#include "engine/databases/sql_value.h"

namespace spool {

// Both convert `text` in place.
/// The text is a JSON number.
[[nodiscard]] Result<void> convert_time_number(const SqlColumn& column, std::string& text);
/// The text is the contents of a string, and not empty.
[[nodiscard]] Result<void> convert_time_string(const SqlColumn& column, std::string& text);

}  // namespace spool
