#pragma once
/// Converts the numbers and booleans of sql_value.h.

#include "engine/databases/sql_value.h"

namespace spool {

/// A JSON number without its exponent. Neither part has needless zeros, so both are empty for 0.
struct PlainDecimal {
  bool is_negative = false;
  std::string whole;
  std::string fraction;
};
/// Returns nullopt for an exponent that no integer or time has.
[[nodiscard]] std::optional<PlainDecimal> plain_decimal(std::string_view json);

/// Returns whether JSON would take the text for a number. It does not take 007 or +49.
[[nodiscard]] bool is_json_number_text(std::string_view text);

// Each of these converts `value` in place, for a column that holds no text, JSON, bytes or time.
/// The text is a JSON number.
[[nodiscard]] Result<void> convert_sql_number(const SqlColumn& column, SqlValue& value);
/// The text is the contents of a string, and not empty.
[[nodiscard]] Result<void> convert_sql_string(const SqlColumn& column, SqlValue& value);
/// The text is `true`, `false`, or a JSON object or array.
[[nodiscard]] Result<void> convert_sql_other(const SqlColumn& column, SqlValue& value);

}  // namespace spool
