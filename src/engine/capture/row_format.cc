#include "engine/capture/row_format.h"

#include "format/json_record.h"
#include "format/json_string.h"

namespace spool {
namespace {

bool is_decimal(char c) {
  return c >= '0' && c <= '9';
}

/// Rewrites "2026-01-31 10:00:00+00" as "2026-01-31T10:00:00Z". A " BC" may follow.
void append_sql_time(std::string_view text, std::string& out) {
  const std::size_t begin = (out += '"').size();
  const std::size_t zone = text.find('+');
  out += text.substr(0, zone);
  if (const std::size_t blank = text.find(' '); blank != text.npos) out[begin + blank] = 'T';
  if (zone != text.npos) (out += 'Z') += text.substr(zone + 3);
  out += '"';
}

void append_sql_scalar(RowColumn::Type type, std::string_view text, std::string& out) {
  using enum RowColumn::Type;
  if (type == kNumber && is_decimal(text.back())) {  // NaN and Infinity are strings.
    out += text;
  } else if (type == kBool) {
    out += text == "t" ? "true" : "false";
  } else if (type == kTimestamp) {
    append_sql_time(text, out);
  } else if (type == kJson) {
    // A line end can only be between tokens, and a record must be one line.
    const std::size_t begin = out.size();
    for (char& c : std::span(out += text).subspan(begin))
      c = c == '\n' || c == '\r' ? ' ' : c;
  } else {
    append_json_bytes(text, out);
  }
}

/// Returns false for an array that JSON cannot tell from another one: it does not begin at index
/// 1, or is of JSON and has several dimensions or a JSON null.
bool append_sql_array(RowColumn::Type type, std::string_view text, std::string& out) {
  const bool is_json = type == RowColumn::Type::kJson;
  if (text.starts_with('[') || (is_json && text.starts_with("{{"))) return false;
  std::string element;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '{' || c == '}' || c == ',') {
      out += c == '{' ? '[' : c == '}' ? ']' : c;
    } else if (c == '"') {
      for (element.clear(); text[++i] != '"';)
        element += text[text[i] == '\\' ? ++i : i];
      if (is_json && element == "null") return false;
      append_sql_scalar(type, element, out);
    } else {
      const std::string_view bare = text.substr(i, text.find_first_of(",}", i) - i);
      bare == "NULL" ? void(out += "null") : append_sql_scalar(type, bare, out);
      i += bare.size() - 1;
    }
  }
  return true;
}

void append_sql_cell(const RowColumn& column, const SqlCell& cell, std::string& out) {
  if (cell.kind != SqlCell::Kind::kText) {
    out += cell.kind == SqlCell::Kind::kJson ? cell.text : "null";
  } else if (!column.is_array) {
    append_sql_scalar(column.type, cell.text, out);
  } else if (const std::size_t begin = out.size(); !append_sql_array(column.type, cell.text, out)) {
    out.resize(begin);
    append_json_bytes(cell.text, out);
  }
}

}  // namespace

RowFormat::RowFormat(std::vector<RowColumn> columns) : columns_(std::move(columns)) {
  for (const RowColumn& column : columns_) {
    if (column.is_key) keys_.push_back(labels_.size());
    append_json_bytes(column.name, labels_.emplace_back(","));
    labels_.back() += ':';
  }
}

void RowFormat::write_row(std::span<const SqlCell> cells, SourceRow& out) const {
  out.json.clear();
  out.json_nulls.clear();
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    append_sql_cell(columns_[i], cells[i], out.json += labels_[i]);
    if (columns_[i].type == RowColumn::Type::kJson && cells[i].text == "null")
      out.json_nulls.push_back({kJsonNullHeader, columns_[i].name});
  }
  (out.json += '}')[0] = '{';
}

bool RowFormat::write_key(std::span<const SqlCell> cells, std::string& out) const {
  out.clear();
  for (const std::size_t i : keys_) {
    if (cells[i].kind == SqlCell::Kind::kNull || cells[i].kind == SqlCell::Kind::kUnchanged)
      return false;
    append_sql_cell(columns_[i], cells[i], out += labels_[i]);
  }
  if (keys_.empty()) return false;
  if (keys_.size() == 1 && columns_[keys_[0]].type != RowColumn::Type::kJson) {
    const std::size_t begin = labels_[keys_[0]].size();
    const std::string_view json = std::string_view(out).substr(begin);
    if (is_decimal(json.back())) {
      out.erase(0, begin);
      return true;
    }
    auto text = json.contains('\\') || json[0] != '"'
                    ? unquote_json(json)
                    : std::string(json.substr(1, json.size() - 2));
    if (text && !text->empty() && text->front() != '{' && text->front() != '"') {
      out = std::move(*text);
      return true;
    }
  }
  (out += '}')[0] = '{';
  return true;
}

}  // namespace spool
