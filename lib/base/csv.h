#pragma once
/// Reads and writes the cells of delimited text, with the quoting of RFC 4180.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool {

inline constexpr std::size_t kCsvRowBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kCsvColumnsMax = 1024;

struct CsvRow {
  std::vector<std::string> cells;
  std::size_t bytes = 0;  ///< consumed from the input, excluding the line end
};

/// Reads up to the first CR or LF outside quotes, and drops blanks around cells. A `separator` of
/// ' ' means any run of blanks. Errc::kInvalid for a misplaced quote or a row past the limits.
[[nodiscard]] Result<CsvRow> read_csv_row(std::string_view text, char separator);

/// Quotes a cell where needed, and puts an apostrophe before text that a spreadsheet would evaluate
/// as a formula.
[[nodiscard]] std::string csv_field(const std::string& text);
/// Removes the apostrophe that csv_field() added.
[[nodiscard]] std::string without_formula_guard(const std::string& cell);

}  // namespace spool
