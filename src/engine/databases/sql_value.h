#pragma once
/// Converts a JSON value for a column of a table. Numbers keep every digit. What is not converted
/// here goes to the database as text, and the database reads or refuses it. SQLite refuses nothing,
/// so its numbers and booleans are read here, as PostgreSQL would read them.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool {

struct SqlColumn {
  /// For an array, this is the type of its elements. Only SQLite has kUntyped and kReal, and only
  /// PostgreSQL has kJson and the times.
  enum class Type : std::uint8_t {
    kOther,
    kUntyped,
    kText,
    kJson,
    kBytes,
    kInteger,
    kReal,
    kDecimal,
    kBoolean,
    kDate,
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
  bool is_identity = false;  ///< It is GENERATED ALWAYS AS IDENTITY, so no UPDATE may set it.
  bool has_default = false;
  bool is_own = false;                    ///< spool has made it.
  bool is_lax = false;                    ///< It would store any value, as SQLite's columns do.
  bool is_measure = false;                ///< It holds a total, which SQLite may round.
  std::optional<std::size_t> scale = {};  ///< In SQLite, so many decimal places are declared.

  bool operator==(const SqlColumn&) const = default;
};

/// A parameter of a statement.
struct SqlValue {
  /// The text of kBytes is `\x` and hex digits. kMissing is a column that a row leaves out.
  enum class Kind : std::uint8_t { kText, kNumber, kBool, kBytes, kNull, kMissing };
  std::string text;
  Kind kind = Kind::kText;

  [[nodiscard]] bool is_given() const { return kind != Kind::kMissing; }
  [[nodiscard]] bool has_text() const { return kind < Kind::kNull; }
};
/// It has a value for each column of its table.
using TableRow = std::vector<SqlValue>;

/// `json` is one valid value, without blanks around it. Errc::kInvalid means that it does not fit.
[[nodiscard]] Result<void> convert_json(std::string_view json, const SqlColumn& column,
                                        SqlValue& out);
/// Converts `value.text` in place, as if it were the contents of a JSON string.
[[nodiscard]] Result<void> convert_text(const SqlColumn& column, SqlValue& value);
/// Returns the error for a value that does not fit. `why` goes on from "the field for COLUMN".
[[nodiscard]] Unexpected column_misfit(const SqlColumn& column, std::string_view why,
                                       Hints hints = {});

/// Sets `out` to the contents of a valid JSON string.
void assign_json_string(std::string_view json, std::string& out);

}  // namespace spool
