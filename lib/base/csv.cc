#include "base/csv.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {

namespace {

/// Leading apostrophes are skipped so that adding one is reversible.
bool is_csv_formula(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of("' \t\r\n"), text.size()));
  if (text.starts_with('-'))  // a negative number is harmless
    return text.find_first_not_of("0123456789.", 1) != std::string_view::npos;
  return text.starts_with('=') || text.starts_with('+') || text.starts_with('@');
}

}  // namespace

std::string_view CsvCell::value(std::string& scratch) const {
  if (!doubled_quotes) return text;
  scratch.clear();
  for (std::size_t at = 0; at < text.size(); at += text[at] == '"' ? 2U : 1U)
    scratch += text[at];
  return scratch;
}

CsvScanner::CsvScanner(std::string_view separators, std::size_t cells_max, bool trim)
    : cells_max_(cells_max) {
  if (trim) blanks_ = separators == "\t" ? " " : " \t";
  ends_cell_['\r'] = ends_cell_['\n'] = true;
  for (const char c : trim&& separators == " " ? blanks_ : separators)
    ends_cell_[static_cast<unsigned char>(c)] = true;
}

std::size_t CsvScanner::scan(std::string_view text) {
  cells_.clear();
  problem_.clear();
  pads_ = 0;
  std::size_t at = 0;
  const auto note = [&](std::string_view what) {
    if (problem_.empty()) problem_ = what;
  };
  const auto skip_blanks = [&] {
    if (!blanks_.empty()) at = std::min(text.find_first_not_of(blanks_, at), text.size());
  };
  const auto take_unquoted = [&] {
    const std::size_t start = at;
    while (at < text.size() && !ends_cell_[static_cast<unsigned char>(text[at])])
      ++at;
    return text.substr(start, at - start);
  };
  const bool blanks_separate = !blanks_.empty() && ends_cell_[' '];
  for (;;) {
    CsvCell cell;
    skip_blanks();
    if (at < text.size() && text[at] == '"') {
      std::size_t end = text.find('"', ++at);
      for (; end < text.size() - 1 && text[end + 1] == '"'; end = text.find('"', end + 2))
        cell.doubled_quotes = true;
      if (end == text.npos) note("a quote is not closed");
      cell.text = text.substr(at, end - at);
      at = end == text.npos ? text.size() : end + 1;
      skip_blanks();
      if (!blanks_separate && !take_unquoted().empty())
        note("text follows a closing quote; write \"\" for a literal quote");
    } else {
      cell.text = take_unquoted();
      if (!blanks_.empty()) cell.text = cell.text.substr(0, cell.text.find_last_not_of(" \t") + 1);
      skip_blanks();
    }
    const bool last = at == text.size() || text[at] == '\n' || text[at] == '\r';
    if (!last) cell.separator = blanks_separate ? ' ' : text[at++];
    if (padded_ && !last && text.substr(at).starts_with(' ')) {
      ++at;
      ++pads_;
    }
    if (cells_.size() < cells_max_)
      cells_.push_back(cell);
    else if (problem_.empty())
      problem_ = fmt::format("the row exceeds the limit of {} columns", cells_max_);
    if (last) return at;
  }
}

Result<CsvRow> read_csv_row(std::string_view text, char separator) {
  CsvScanner scanner({&separator, 1}, kCsvColumnsMax, true);
  CsvRow row;
  row.bytes = scanner.scan(text.substr(0, kCsvRowBytesMax + 1));
  if (scanner.malformed()) return fail(Errc::kInvalid, scanner.problem());
  if (row.bytes > kCsvRowBytesMax)
    return fail(Errc::kInvalid,
                fmt::format("the row exceeds the limit of {} bytes", kCsvRowBytesMax));
  std::string scratch;
  for (const CsvCell& cell : scanner.cells())
    row.cells.emplace_back(cell.value(scratch));
  return row;
}

std::string csv_field(const std::string& text) {
  const std::string cell = is_csv_formula(text) ? '\'' + text : text;
  // Unquoted, a cell would lose its outer blanks, or start a comment or a JSON document.
  bool plain = cell.find_first_of(",\"\r\n") == std::string::npos &&
               cell.find_first_of("#[{ \t") != 0 && !cell.ends_with(' ') && !cell.ends_with('\t');
  // Spreadsheets may also split cells at semicolons and tabs.
  plain = plain && cell.find_first_of("=+@", cell.find_first_of(";\t")) == std::string::npos;
  if (plain) return cell;
  std::string out = "\"";
  for (const char c : cell)
    out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

std::string without_formula_guard(const std::string& cell) {
  return cell.starts_with('\'') && is_csv_formula(cell) ? cell.substr(1) : cell;
}

}  // namespace spool
