#include "cli/table.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <unistd.h>

#include "base/check.h"
#include "base/csv.h"
#include "base/printable.h"
#include "cli/context.h"
#include "format/json_record.h"

namespace spool {

namespace {

std::string text_of(const Cell& cell) {
  if (const auto* n = std::get_if<std::int64_t>(&cell)) return std::to_string(*n);
  if (const auto* text = std::get_if<std::string>(&cell)) return *text;
  return {};
}
std::string shown(const Cell& cell) {
  return std::holds_alternative<std::monostate>(cell) ? "-" : printable(text_of(cell));
}

std::string tsv(const std::string& text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '\t':
        out += "\\t";
        break;
      case '\n':
        out += "\\n";
        break;
      case '\\':
        out += "\\\\";
        break;
      default:
        out += c;
    }
  }
  return out;
}

constexpr std::size_t kColumnGap = 2;
constexpr auto kShortTitles = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"PARTITION", "PART"},
    {"CURRENT-OFFSET", "OFFSET"},
    {"LOG-START-OFFSET", "START"},
    {"LOG-END-OFFSET", "END"},
    {"BLOCKED-SINCE", "BLOCKED"},
    {"RATE", "OUT/S"},
    {"IN-RATE", "IN/S"},
});

/// A title and its cells, as they are shown.
struct ShownColumn {
  std::string name;
  std::vector<std::string> cells;
  std::size_t width = 0;

  void measure() { width = std::ranges::max(cells, {}, &std::string::size).size(); }
};

/// Removes and returns the leading GROUP and TOPIC of a table of partitions or members.
std::vector<ShownColumn> take_heading_columns(std::vector<ShownColumn>& columns) {
  const auto rest = std::ranges::find_if(
      columns, [](const auto& c) { return c.name != "GROUP" && c.name != "TOPIC"; });
  if (rest == columns.end() || (rest->name != "PARTITION" && rest->name != "CONSUMER-ID"))
    return {};
  std::vector<ShownColumn> out(columns.begin(), rest);
  columns.erase(columns.begin(), rest);
  return out;
}

/// Turns columns into headings, which it returns, shortens titles, and then leaves out columns.
/// A cell is never shortened, so the terminal may still have to wrap a line.
std::vector<ShownColumn> fit_columns(std::vector<ShownColumn>& columns, const Table& table,
                                     std::size_t width) {
  const auto too_wide = [&] {
    return std::accumulate(columns.begin(), columns.end(), std::size_t{0},
                           [](std::size_t sum, const auto& c) {
                             return sum + c.width + kColumnGap;
                           }) > width + kColumnGap;
  };
  std::vector<ShownColumn> headings;
  if (too_wide() && !table.rows.empty()) headings = take_heading_columns(columns);
  if (!too_wide()) return headings;
  for (ShownColumn& column : columns) {
    for (const auto& [name, title] : kShortTitles)
      if (column.name == name) column.cells.front() = title;
    column.measure();
  }
  for (const std::string& name : table.dispensable)
    if (too_wide()) std::erase_if(columns, [&](const auto& c) { return c.name == name; });
  if (too_wide() && !headings.empty()) {
    // The widest column goes last, so that the others stay aligned when lines wrap.
    const auto widest = std::ranges::max_element(columns, {}, &ShownColumn::width);
    std::rotate(widest, widest + 1, columns.end());
  }
  return headings;
}

/// The headings that change at this line, if any.
std::string headings_before(const std::vector<ShownColumn>& headings, std::size_t line,
                            bool is_total) {
  std::string out;
  for (const ShownColumn& heading : headings) {
    if (line > 1 && out.empty() && heading.cells[line] == heading.cells[line - 1]) continue;
    out += is_total ? "ALL TOPICS\n" : heading.name + ": " + heading.cells[line] + '\n';
  }
  return out;
}

std::string aligned_line(const std::vector<ShownColumn>& columns, std::size_t line) {
  std::string out;
  for (const ShownColumn& column : columns) {
    const std::string& cell = column.cells[line];
    out += cell;
    if (&column != &columns.back()) out.append(column.width - cell.size() + kColumnGap, ' ');
  }
  return out + '\n';
}

std::string aligned(const Table& table) {
  std::vector<ShownColumn> columns;
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    ShownColumn& column = columns.emplace_back(ShownColumn{table.columns[i], {table.columns[i]}});
    for (const auto& row : table.rows)
      column.cells.push_back(i < row.size() ? shown(row[i]) : std::string());
    column.measure();
  }
  std::vector<ShownColumn> headings;
  if (const auto width = terminal_columns(STDOUT_FILENO))
    headings = fit_columns(columns, table, *width);
  const std::string titles = aligned_line(columns, 0);
  const auto partition = std::ranges::find(columns, "PARTITION", &ShownColumn::name);
  std::string out = headings.empty() ? titles : "";
  for (std::size_t line = 1; line <= table.rows.size(); ++line) {
    const bool is_total = partition != columns.end() && partition->cells[line] == "TOTAL";
    const std::string heading = headings_before(headings, line, is_total);
    const std::string text = aligned_line(columns, line);
    if (is_total && !heading.empty() && out.ends_with(text)) continue;  // the sum of one topic
    if (!heading.empty()) out.append(line > 1 ? "\n" : "").append(heading).append(titles);
    out += text;
  }
  return out;
}

std::string json_object(const Table& table, const std::vector<Cell>& row) {
  std::string out = "{";
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (i > 0) out += ',';
    append_json_bytes(table.columns[i], out);
    out += ':';
    if (const auto* n = std::get_if<std::int64_t>(&row[i])) {
      out += std::to_string(*n);
    } else if (std::holds_alternative<std::monostate>(row[i])) {
      out += "null";
    } else if (std::ranges::count(table.json_columns, table.columns[i]) > 0) {
      out += std::get<std::string>(row[i]);
    } else {
      append_json_bytes(std::get<std::string>(row[i]), out);
    }
  }
  return out + '}';
}

std::string separated(const Table& table, char separator,
                      std::string (*quote)(const std::string&)) {
  std::string out;
  const auto line = [&](const auto& cells, const auto& text) {
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (i > 0) out += separator;
      out += quote(text(cells[i]));
    }
    out += '\n';
  };
  line(table.columns, [](const std::string& name) { return name; });
  for (const auto& row : table.rows)
    line(row, text_of);
  return out;
}

}  // namespace

TableFormat table_format(std::string_view name) {
  if (name == "text") return TableFormat::kText;
  if (name == "json") return TableFormat::kJson;
  if (name == "jsonl") return TableFormat::kJsonLines;
  if (name == "tsv") return TableFormat::kTsv;
  CHECK(name == "csv");
  return TableFormat::kCsv;
}

std::string format_table(const Table& table, TableFormat format) {
  switch (format) {
    case TableFormat::kText:
      return aligned(table);
    case TableFormat::kTsv:
      return separated(table, '\t', tsv);
    case TableFormat::kCsv:
      return separated(table, ',', csv_field);
    case TableFormat::kJsonLines: {
      std::string out;
      for (const auto& row : table.rows)
        out += json_object(table, row) + '\n';
      return out;
    }
    case TableFormat::kJson:
      break;
  }
  std::string out = "[";
  for (std::size_t i = 0; i < table.rows.size(); ++i)
    out += (i == 0 ? "\n " : ",\n ") + json_object(table, table.rows[i]);
  return out + (table.rows.empty() ? "]\n" : "\n]\n");
}

}  // namespace spool
