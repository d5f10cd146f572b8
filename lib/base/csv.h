#pragma once
/// Reads and writes the cells of delimited text, with the quoting of RFC 4180.

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool {

inline constexpr std::size_t kCsvRowBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kCsvColumnsMax = 1024;

struct CsvCell {
  std::string_view text;  ///< without the outer quotes
  bool doubled_quotes = false;
  char separator = '\0';  ///< the one after the cell; NUL after the last

  /// The text with doubled quotes undone; may borrow from `scratch`.
  [[nodiscard]] std::string_view value(std::string& scratch) const;
};

/// Splits rows into cells without copying them.
class CsvScanner {
 public:
  /// Each of `separators` ends a cell. With `trim`, blanks around cells are dropped, and a
  /// separator of ' ' means any run of blanks.
  CsvScanner(std::string_view separators, std::size_t cells_max, bool trim = false);

  /// Makes one space after a separator a part of that separator, as in `a, b`.
  void set_padded(bool padded) { padded_ = padded; }
  /// Returns whether the last row had several cells, and set_padded() found a space before each but
  /// the first.
  [[nodiscard]] bool is_all_padded() const { return pads_ > 0 && pads_ + 1 == cells_.size(); }

  /// Returns the position of the first CR or LF outside quotes, or the size of `text`.
  [[nodiscard]] std::size_t scan(std::string_view text);
  /// These borrow from the text of the last scan().
  [[nodiscard]] const std::vector<CsvCell>& cells() const { return cells_; }
  [[nodiscard]] bool malformed() const { return !problem_.empty(); }
  /// The first misplaced quote or exceeded limit of the row.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  std::array<bool, 256> ends_cell_{};
  std::size_t cells_max_;
  std::string_view blanks_;  ///< to drop around cells
  bool padded_ = false;
  std::size_t pads_ = 0;  ///< the separators of the last row that had a space
  std::vector<CsvCell> cells_;
  std::string problem_;
};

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
