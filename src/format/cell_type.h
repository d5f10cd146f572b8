#pragma once
/// What the text of a table's cell becomes in JSON.

#include <cstdint>
#include <string>
#include <string_view>

namespace spool {

struct CellType {
  enum class Kind : std::uint8_t { kText, kInt, kNumber, kBool };
  Kind kind = Kind::kText;
  bool empty_is_null = false;
  bool or_text = false;  ///< a cell of another form stays text, for a schema to judge
};

/// Appends the JSON of a cell that is not kText. False, with nothing appended, if it has another
/// form. A number keeps its digits; only what JSON forbids is changed, as in +1 and 007.
[[nodiscard]] bool append_typed_cell(CellType::Kind kind, std::string_view text, std::string& out);

/// Appends a text as a JSON number, if it is one. Like jq, it also takes blanks around it, `+1`,
/// `007`, `1.` and `.5`.
[[nodiscard]] bool append_json_number(std::string_view text, std::string& out);

}  // namespace spool
