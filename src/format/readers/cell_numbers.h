#pragma once
/// Reads the numbers of pandas and of spreadsheets that append_typed_cell() refuses: 3.0 as an
/// integer, and a decimal comma.

#include <optional>
#include <string>
#include <string_view>

#include "format/cell_type.h"

namespace spool {

/// Returns the cell's JSON, or nullopt if it is no number of that kind or has two readings.
[[nodiscard]] std::optional<std::string> exported_number(CellType::Kind kind, std::string_view text,
                                                         bool has_decimal_comma);

/// Returns "1250 or 1.250" for 1,250, whose mark may be a thousands separator or a decimal mark.
[[nodiscard]] std::optional<std::string> two_readings(std::string_view text);

}  // namespace spool
