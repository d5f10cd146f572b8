#pragma once
/// Reads the numbers of pandas and of spreadsheets that append_typed_cell() refuses: 3.0 as an
/// integer, and a decimal comma. Also recognizes the cells that show a line to be a row of data.

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "format/cell_type.h"

namespace spool {

/// Returns the cell's JSON, or nullopt if it is no number of that kind or has two readings.
[[nodiscard]] std::optional<std::string> exported_number(CellType::Kind kind, std::string_view text,
                                                         bool has_decimal_comma);

/// Returns "1250 or 1.250" for 1,250, whose mark may be a thousands separator or a decimal mark.
[[nodiscard]] std::optional<std::string> two_readings(std::string_view text);

/// For a cell with two readings: how to load its column in either meaning. Empty for another cell.
/// `name` is the column's name as a JSON string.
[[nodiscard]] Hints hints_for_readings(std::string_view name, std::string_view text);

/// Returns whether a cell is a number, perhaps with a currency or percent sign, a date or a time.
[[nodiscard]] bool is_number_or_date(std::string_view text);
/// Returns whether a cell is a year from 1800 to 2100, as tables of statistics name their columns.
[[nodiscard]] bool is_year(std::string_view text);

}  // namespace spool
