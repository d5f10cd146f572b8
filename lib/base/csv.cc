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

Result<CsvRow> read_csv_row(std::string_view text, char separator) {
  text = text.substr(0, kCsvRowBytesMax + 1);
  CsvRow row;
  std::size_t& at = row.bytes;
  const auto at_end = [&] { return at == text.size() || text[at] == '\n' || text[at] == '\r'; };
  const auto at_blank = [&] { return text[at] == ' ' || (text[at] == '\t' && separator != '\t'); };
  const auto skip_blanks = [&] {
    while (!at_end() && at_blank())
      ++at;
  };
  while (row.cells.size() < kCsvColumnsMax) {
    std::string& cell = row.cells.emplace_back();
    skip_blanks();
    if (!at_end() && text[at] == '"') {
      for (++at;; cell += text[at++]) {
        if (at == text.size()) return fail(Errc::kInvalid, "a quote is not closed");
        if (text[at] == '"' && (++at == text.size() || text[at] != '"')) break;
      }
    } else {
      while (!at_end() && !(separator == ' ' ? at_blank() : text[at] == separator))
        cell += text[at++];
      cell.erase(cell.find_last_not_of(" \t") + 1);
    }
    skip_blanks();
    if (at > kCsvRowBytesMax) break;
    if (at_end()) return row;
    if (separator != ' ' && text[at++] != separator)
      return fail(Errc::kInvalid, "text follows a closing quote; write \"\" for a literal quote");
  }
  return fail(Errc::kInvalid, fmt::format("the row exceeds the limit of {} bytes or {} columns",
                                          kCsvRowBytesMax, kCsvColumnsMax));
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
