#include "engine/databases/sql_value.h"

#include <fmt/format.h>

#include "base/encoding.h"
#include "engine/databases/sql_number.h"
#include "engine/databases/sql_time.h"
#include "format/escapes.h"
#include "format/json_members.h"
#include "format/json_string.h"

namespace spool {
namespace {

bool holds_times(SqlColumn::Type type) {
  using enum SqlColumn::Type;
  return type == kDate || type == kTimestamp || type == kTimestampWithZone;
}

/// Returns whether the text is a JSON object or array, as a cell of CSV can be.
bool is_json_document(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  return first != text.npos && (text[first] == '{' || text[first] == '[') &&
         !json_error_position(text);
}

Result<void> convert_bytes(const SqlColumn& column, SqlValue& value) {
  std::string bytes;
  const bool is_valid = value.text.starts_with("\\x")
                            ? decode_hex(std::string_view(value.text).substr(2), bytes)
                            : decode_base64(value.text, Padding::kPadded, bytes);
  if (!is_valid) return column_misfit(column, "is not base64");
  value = {"\\x", SqlValue::Kind::kBytes};
  append_hex(bytes, value.text);
  return {};
}

/// An element of JSON stays as it is, because no header could mark it as a string.
Result<void> convert_element(std::string_view json, const SqlColumn& element, SqlValue& out) {
  TRY(convert_json(json, element, out));
  if (element.type == SqlColumn::Type::kJson) out.text = json;
  return {};
}

/// Appends PostgreSQL's form of a JSON array. In an array of JSON, a nested array is an element.
Result<void> append_array(std::string_view json, const SqlColumn& element, std::string& out) {
  std::vector<JsonMember> members;
  (void)take_json_members(json, members);
  out += '{';
  SqlValue value;
  for (const JsonMember& member : members) {
    if (&member != &members.front()) out += ',';
    if (member.value.starts_with('[') && element.type != SqlColumn::Type::kJson) {
      TRY(append_array(member.value, element, out));
      continue;
    }
    TRY(convert_element(member.value, element, value));
    if (value.kind == SqlValue::Kind::kNull) {
      out += "null";
      continue;
    }
    out += '"';
    for (const char c : value.text)
      (c == '"' || c == '\\' ? out += '\\' : out) += c;
    out += '"';
  }
  out += '}';
  return {};
}

}  // namespace

Unexpected column_misfit(const SqlColumn& column, std::string_view why, Hints hints) {
  return fail(Errc::kInvalid, fmt::format("the field for {} {}", in_quotes(column.name), why),
              std::move(hints));
}

void assign_json_string(std::string_view json, std::string& out) {
  out = json.substr(1, json.size() - 2);
  if (out.find('\\') != out.npos) out = unquote_json(json).value_or("");
}

Result<void> convert_text(const SqlColumn& column, SqlValue& value) {
  using enum SqlColumn::Type;
  const SqlColumn::Type type = column.is_array ? kOther : column.type;
  value.kind = SqlValue::Kind::kText;
  if (type == kText || type == kUntyped || type == kJson) return {};
  if (type == kBytes) return convert_bytes(column, value);
  // CSV has no other way to leave a number or a date out.
  if (value.text.empty()) value.kind = SqlValue::Kind::kNull;
  if (value.text.empty() || column.is_array) return {};
  return holds_times(type) ? convert_time_string(column, value.text)
                           : convert_sql_string(column, value);
}

Result<void> convert_json(std::string_view json, const SqlColumn& column, SqlValue& out) {
  using enum SqlColumn::Type;
  const SqlColumn::Type type = column.is_array ? kOther : column.type;
  const char first = json.front();
  out.kind = first == 'n' ? SqlValue::Kind::kNull : SqlValue::Kind::kText;
  if (first == '"') {
    assign_json_string(json, out.text);
    if (type != kJson) return convert_text(column, out);
    if (is_json_document(out.text)) return {};
  }
  if (first == '[' && column.is_array) {
    out.text.clear();
    return append_array(json, {.name = column.name, .type = column.type}, out.text);
  }
  out.text = json;
  if (first == 'n' || type == kText || type == kJson || column.is_array) return {};
  if (type == kBytes) return column_misfit(column, "is not base64");
  if (first != '-' && !is_digit(first)) return convert_sql_other(column, out);
  return holds_times(type) ? convert_time_number(column, out.text)
                           : convert_sql_number(column, out);
}

}  // namespace spool
