#pragma once
/// Converts a JSON value for a column of a table. Numbers keep every digit. What is not converted
/// here goes to the database as text, and the database reads or refuses it.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace spool {

struct SqlColumn {
  /// For an array, this is the type of its elements. Only SQLite has kUntyped.
  enum class Type : std::uint8_t {
    kOther,
    kUntyped,
    kText,
    kJson,
    kBytes,
    kInteger,
    kDecimal,
    kBoolean,
    kTimestamp,
    kTimestampWithZone,
  };

  std::string name;
  Type type = Type::kOther;
  bool is_array = false;
  bool is_key = false;       ///< It is in the primary key.
  bool is_required = false;  ///< It is a key that SQLite would leave null if a row lacked it.
  bool is_needed = false;    ///< It is NOT NULL and has no default, so a new row needs it.
  bool is_generated = false;

  bool operator==(const SqlColumn&) const = default;
};

/// A parameter of a statement.
struct SqlValue {
  /// The text of kBytes is `\x` and hex digits.
  enum class Kind : std::uint8_t { kText, kNumber, kBool, kNull, kBytes };
  std::string text;
  Kind kind = Kind::kText;
};

/// `json` is one valid value, without blanks around it. Errc::kInvalid means that it does not fit.
[[nodiscard]] Result<void> convert_json(std::string_view json, const SqlColumn& column,
                                        SqlValue& out);
/// Converts `value.text` in place, as if it were the contents of a JSON string.
[[nodiscard]] Result<void> convert_text(const SqlColumn& column, SqlValue& value);

/// Sets `out` to the contents of a valid JSON string.
void assign_json_string(std::string_view json, std::string& out);

}  // namespace spool
