#include "format/readers/header_check.h"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "format/readers/csv_input.h"

namespace spool {
namespace {

std::string folded_line(std::string_view line) {
  if (line.starts_with(kUtf8Bom)) line.remove_prefix(kUtf8Bom.size());
  std::string out;
  for (const char c : line) {
    if (c == '"' || c == ' ' || c == '\r') continue;
    const bool separates = c == ';' || c == '\t' || c == '|';
    out += separates ? ',' : c >= 'A' && c <= 'Z' ? static_cast<char>(c | ' ') : c;
  }
  out.erase(out.find_last_not_of(',') + 1);
  return out;
}

bool any_number(std::span<const CsvCell> cells) {
  return std::ranges::any_of(cells, [](const CsvCell& c) { return is_csv_number(c.text); });
}

/// Whether the cells are distinct words, and none of them stands for a missing value.
bool could_be_names(std::span<const CsvCell> cells) {
  constexpr auto kMissing = std::to_array<std::string_view>(
      {"n/a", "n.a.", "na", "nan", "nil", "none", "null", "unknown", "missing", "tbd"});
  std::set<std::string> seen;
  return std::ranges::all_of(cells, [&](const CsvCell& cell) {
    const std::string name = folded_line(cell.text);
    const auto first = static_cast<unsigned char>(name[0]);
    // UTF-8 has dashes and currency signs after 0xc2 and 0xe2.
    const bool is_word =
        (first >= '_' && first <= 'z') || (first > 0xc2 && first != 0xe2) || name == "#";
    return is_word && std::ranges::count(kMissing, name) == 0 && seen.insert(name).second;
  });
}

}  // namespace

bool is_csv_number(std::string_view text) {
  return text.find_first_of("0123456789") != text.npos &&
         text.find_first_not_of("0123456789+-.,:/ ") == text.npos;
}

std::uint32_t HeaderCheck::checksum(std::string_view line) {
  return crc32c(as_bytes(folded_line(line)));
}

bool HeaderCheck::is_usual(std::string_view line) const {
  return !usual_.empty() && std::ranges::count(usual_, checksum(line)) > 0;
}

void HeaderCheck::see_skipped(std::string_view text, std::int64_t line) {
  if (text.empty()) return;
  if (!is_table_) header_ = checksum(text);
  if (is_table_ && is_usual(text)) mistake_ = Mistake{line, true};
}

void HeaderCheck::see_header(const Row& header, bool is_given) {
  header_ = checksum(header.text);
  header_line_ = header.line;
  last_line_ = header.last_line;
  header_has_number_ = any_number(header.cells);
  may_be_title_ = !is_given;
  names_line_ = 0;
  if (is_usual(header.text)) mistake_.reset();
  rows_wanted_ = is_usual(header.text) || mistake_ ? 0 : kCsvTitleLinesMax;
}

void HeaderCheck::see_row(const Row& row) {
  --rows_wanted_;
  const bool gap_above = row.line > std::exchange(last_line_, row.last_line) + 1;
  if (is_usual(row.text)) {
    mistake_ = Mistake{row.line};
    rows_wanted_ = 0;
    return;
  }
  // A title is set apart although the rows are not, or has a date where the header has none.
  if (const std::int64_t line = std::exchange(names_line_, 0);
      line > 0 &&
      ((gap_above_names_ && !gap_above) || (header_has_number_ && any_number(row.cells))))
    mistake_ = Mistake{line};
  if (std::exchange(may_be_title_, false) && could_be_names(row.cells)) {
    names_line_ = row.line;
    gap_above_names_ = gap_above;
  }
}

}  // namespace spool
