/// The file syntaxes of `reset-offsets --from-file`. offsets_rows.h interprets the fields.

#include <algorithm>

#include <fmt/format.h>
#include <simdjson.h>

#include "base/decode_text.h"
#include "reset_offsets/offsets_rows.h"
#include "reset_offsets/reset_plan.h"

namespace spool {

namespace {

namespace dom = simdjson::dom;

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
  PlanRows rows(name == "stdin" ? name : fmt::format("'{}'", name));
  // UTF-8 is parsed in place: a quoted group name keeps its CRs, and byte positions stay exact.
  std::string decoded;
  if (text.find('\0') != std::string_view::npos) {
    TRY_ASSIGN(decoded, decode_text(text, name));
    text = decoded;
  }
  const std::string_view body = skip_plan_bom(text);
  const std::size_t first = body.find_first_not_of(" \t\r\n");
  const bool json = first != std::string_view::npos && (body[first] == '[' || body[first] == '{');
  TRY(json ? parse_plan_json(body, text.size() - body.size(), rows) : parse_plan_table(body, rows));
  return rows.offsets();
}

}  // namespace spool
