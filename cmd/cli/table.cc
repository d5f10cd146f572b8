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
constexpr std::size_t kShortenedCellMin = 10;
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
  bool has_text = false;

  void measure() { width = std::ranges::max(cells, {}, &std::string::size).size(); }
};

/// Keeps both ends of a name, where names tend to differ.
void shorten(std::string& cell, std::size_t width) {
  if (cell.size() <= width) return;
  const auto continues = [&](std::size_t at) {
    return static_cast<unsigned char>(cell[at]) >> 6 == 2;
  };
  std::size_t head = (width - 1) / 2;
  std::size_t tail = cell.size() - (width - 2 - head);
  while (head > 0 && continues(head))
    --head;
  while (tail < cell.size() && continues(tail))
    ++tail;
  cell.replace(head, tail - head, "..");
}

/// Shortens titles, then leaves out columns, then shortens names; never numbers.
void fit_columns(std::vector<ShownColumn>& columns, const Table& table, std::size_t width) {
  const auto too_wide = [&] {
    return std::accumulate(columns.begin(), columns.end(), std::size_t{0},
                           [](std::size_t sum, const auto& c) {
                             return sum + c.width + kColumnGap;
                           }) > width + kColumnGap;
  };
  if (!too_wide()) return;
  for (ShownColumn& column : columns) {
    for (const auto& [name, title] : kShortTitles)
      if (column.name == name) column.cells.front() = title;
    column.measure();
  }
  for (const std::string& name : table.dispensable)
    if (too_wide()) std::erase_if(columns, [&](const auto& c) { return c.name == name; });
  while (too_wide() && !table.dispensable.empty()) {
    ShownColumn& widest = *std::ranges::max_element(columns, {}, [](const ShownColumn& c) {
      return c.has_text && c.name != "TIME-LEFT" ? c.width : 0;
    });
    if (!widest.has_text || widest.width <= kShortenedCellMin) break;
    --widest.width;
  }
}

std::string aligned(const Table& table) {
  std::vector<ShownColumn> columns;
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    ShownColumn& column = columns.emplace_back(ShownColumn{table.columns[i], {table.columns[i]}});
    for (const auto& row : table.rows) {
      column.cells.push_back(i < row.size() ? shown(row[i]) : std::string());
      column.has_text = column.has_text || (i < row.size() && row[i].index() == 0 &&
                                            column.cells.back().size() > kShortenedCellMin);
    }
    column.measure();
  }
  if (const auto width = terminal_columns(STDOUT_FILENO)) fit_columns(columns, table, *width);
  std::string out;
  for (std::size_t line = 0; line <= table.rows.size(); ++line) {
    for (ShownColumn& column : columns) {
      std::string& cell = column.cells[line];
      shorten(cell, column.width);
      out += cell;
      if (&column != &columns.back()) out.append(column.width - cell.size() + kColumnGap, ' ');
    }
    out += '\n';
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
