/// The file syntaxes of `reset-offsets --from-file`. offsets_rows.h interprets the fields.

#include <algorithm>

#include <fmt/format.h>
#include <simdjson.h>

#include "base/text_file.h"
#include "consume/offsets_file.h"
#include "reset_offsets/offsets_rows.h"
#include "reset_offsets/reset_plan.h"

namespace spool {

namespace {

namespace dom = simdjson::dom;

constexpr std::string_view kPlanLineForms =
    "expected [GROUP,]TOPIC,PARTITION,OFFSET or TOPIC PARTITION OFFSET";

std::string_view skip_plan_bom(std::string_view text) {
  return text.starts_with("\xef\xbb\xbf") ? text.substr(3) : text;
}

/// Fields of a line of CSV; false when a quote does not end.
bool split_csv(std::string_view line, std::vector<std::string>& out) {
  out.clear();
  for (std::size_t i = 0;;) {
    std::string field;
    if (i < line.size() && line[i] == '"') {
      for (++i;; ++i) {
        if (i >= line.size()) return false;
        if (line[i] == '"' && (i + 1 >= line.size() || line[i + 1] != '"')) break;
        if (line[i] == '"') ++i;
        field += line[i];
      }
      ++i;
    } else {
      const std::size_t end = std::min(line.find(',', i), line.size());
      field = line.substr(i, end - i);
      i = end;
    }
    out.push_back(std::move(field));
    if (i >= line.size()) return true;
    if (line[i] != ',') return false;
    ++i;
  }
}

/// Names the cells of a table by its header, or by position if it has none.
class PlanTable {
 public:
  explicit PlanTable(PlanRows& rows) : rows_(rows) {}

  Result<void> add(const std::vector<std::string>& cells, const std::string& place) {
    if (row_.empty()) {
      set_columns(cells);
      if (has(PlanColumn::Role::kTopic) && has(PlanColumn::Role::kPartition) &&
          std::ranges::none_of(cells.end() - 2, cells.end(), is_integer))
        return {};
      if (cells.size() == 3) {
        set_columns({"topic", "partition", "offset"});
      } else if (cells.size() == 4) {
        set_columns({"group", "topic", "partition", "offset"});
      } else {
        return rows_.invalid(place, kPlanLineForms);
      }
    }
    if (cells.size() != row_.size())
      return rows_.invalid(place, fmt::format("expected {} fields as in the first row, found {}",
                                              row_.size(), cells.size()));
    for (std::size_t i = 0; i < cells.size(); ++i)
      row_[i].value = cells[i];
    return rows_.add(row_, place);
  }

 private:
  static bool is_integer(const std::string& text) {
    std::int64_t n = 0;
    return spool::number(text, n);
  }
  void set_columns(const std::vector<std::string>& names) {
    row_.clear();
    for (const std::string& name : names)
      row_.push_back({PlanColumn(name), ""});
  }
  [[nodiscard]] bool has(PlanColumn::Role role) const {
    return std::ranges::any_of(row_, [&](const PlanField& f) { return f.column.role == role; });
  }

  PlanRows& rows_;
  PlanRow row_;
};

Result<void> parse_plan_lines(std::string_view text, PlanRows& rows) {
  PlanTable csv(rows);
  PlanTable words(rows);
  std::vector<std::string> cells;
  for (int line_number = 1; !text.empty(); ++line_number) {
    // Concatenated files have a byte order mark each.
    std::string_view line = skip_plan_bom(next_line(text));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.empty()) continue;
    const std::string place = fmt::format("line {}", line_number);
    if (line.front() == '#') {
      if (const auto id = parse_topic_id_line(line))
        TRY(rows.add_topic_id(id->first, id->second, place));
    } else if (line.find(',') != std::string_view::npos) {
      if (!split_csv(line, cells)) return rows.invalid(place, "unclosed or misplaced quote");
      TRY(csv.add(cells, place));
    } else if (const auto parsed = parse_offset_line(line)) {
      const auto& [at, offset] = *parsed;
      TRY(words.add(
          {at.topic, std::to_string(at.partition.value()), std::to_string(offset.value())}, place));
    } else {
      return rows.invalid(place, kPlanLineForms);
    }
  }
  return {};
}

Result<PlanRow> plan_json_fields(const dom::element& element, const PlanRows& rows,
                                 const std::string& place) {
  dom::object object;
  if (element.get(object) != simdjson::SUCCESS)
    return rows.invalid(place, "expected a JSON object with topic, partition and offset");
  PlanRow row;
  for (const auto [key, value] : object) {
    PlanField field{PlanColumn(key), ""};
    if (field.column.role == PlanColumn::Role::kIgnored) continue;
    if (std::string_view text; value.get(text) == simdjson::SUCCESS) {
      field.value = text;
    } else if (!value.is_null()) {
      field.value = simdjson::minify(value);
    }
    row.push_back(std::move(field));
  }
  return row;
}

/// One row, an array of rows, or an object whose other fields apply to each of its "partitions".
Result<void> add_plan_document(dom::element root, PlanRows& rows, const std::string& place) {
  PlanRow shared;
  if (dom::element inner; root["partitions"].get(inner) == simdjson::SUCCESS) {
    TRY_ASSIGN(shared, plan_json_fields(root, rows, place));
    root = inner;
  }
  const auto add = [&](const dom::element& element, const std::string& where) -> Result<void> {
    TRY_ASSIGN(PlanRow row, plan_json_fields(element, rows, where));
    row.insert(row.end(), shared.begin(), shared.end());
    return rows.add(row, where);
  };
  dom::array list;
  if (root.get(list) != simdjson::SUCCESS) return add(root, place);
  int count = 0;
  for (const dom::element element : list)
    TRY(add(element, fmt::format("{}, element {}", place, ++count)));
  return {};
}

/// `start` is the position of `text` in the file.
Result<void> parse_plan_json(std::string_view text, std::size_t start, PlanRows& rows) {
  dom::parser parser;
  dom::document_stream documents;
  const simdjson::padded_string padded(text);
  const auto place = [&](std::size_t at) { return fmt::format("byte {}", start + at); };
  const auto bad = [&](std::size_t at) {
    return rows.invalid(place(at), "the JSON value that starts here is invalid or incomplete");
  };
  if (parser.parse_many(padded, std::max<std::size_t>(text.size(), 64) + 64).get(documents) !=
      simdjson::SUCCESS)
    return bad(0);
  for (auto it = documents.begin(); it != documents.end(); ++it) {
    dom::element root;
    if ((*it).get(root) != simdjson::SUCCESS) return bad(it.current_index());
    TRY(add_plan_document(root, rows, place(it.current_index())));
  }
  // The loop does not visit a truncated last document.
  if (const std::size_t left = documents.truncated_bytes(); left > 0)
    return bad(text.size() - left);
  return {};
}

}  // namespace

Result<FileOffsets> parse_offsets_text(std::string_view text, const std::string& name) {
  PlanRows rows(name);
  const std::string_view body = skip_plan_bom(text);
  const std::size_t first = body.find_first_not_of(" \t\r\n");
  const bool json = first != std::string_view::npos && (body[first] == '[' || body[first] == '{');
  TRY(json ? parse_plan_json(body, text.size() - body.size(), rows) : parse_plan_lines(body, rows));
  return rows.offsets();
}

}  // namespace spool
