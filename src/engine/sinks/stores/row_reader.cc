#include "engine/sinks/stores/row_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/job_fault.h"
#include "base/shell_words.h"
#include "engine/sinks/stores/new_columns.h"
#include "engine/sources/topics/record_filter.h"
#include "format/escapes.h"
#include "runtime/missing_column.h"

namespace spool {
namespace {

/// Records whose fields are the keys of a map must not fill the memory with names.
constexpr std::size_t kKnownFieldsMax = 10'000;

void skip_json_blanks(std::string_view& json) {
  while (!json.empty() && (json[0] == ' ' || json[0] == '\n' || json[0] == '\r' || json[0] == '\t'))
    json.remove_prefix(1);
}

}  // namespace

RowReader::RowReader(const Database& db, const SqlTable& table, std::string name, bool has_jq)
    : db_(db), table_(table), name_(std::move(name)), has_jq_(has_jq) {
  for (std::size_t i = 0; i < columns_.size(); ++i)
    if (columns_[i].is_key) keys_.push_back(i);
  takes_record_key_ = keys_.size() == 1 && columns_[keys_[0]].name == kRecordKeyColumn.name;
}

Result<void> RowReader::read_row(const StoreItem& item, std::string_view& json, TableRow& out) {
  skip_json_blanks(json);
  const std::string_view whole = json;
  if (!json.starts_with('{') || !take_json_members(json, members_) || members_.empty())
    return no_object(whole);
  skip_json_blanks(json);
  TRY_ASSIGN(const std::size_t count, read_members(out));
  if (count == 0 && !table_.grows)
    return fail(Errc::kInvalid, "the row has only fields for generated columns");
  if (columns_.empty())
    return fail(Errc::kInvalid, "the row has only nulls, but a new table needs a value for a type");
  if (takes_record_key_ && !json.empty())
    return fail(Errc::kInvalid, "the record has several rows, but its key stores only one");
  if (takes_record_key_ && item.has_key) out[keys_[0]] = {item.name};
  if (!item.json_nulls.empty() || !item.json_strings.empty()) restore_marked_json(item, out);
  for (std::size_t i = 0; item.is_whole && i < columns_.size(); ++i)
    if (columns_[i].is_own && !columns_[i].is_key && !out[i].is_given())
      out[i].kind = SqlValue::Kind::kNull;
  return {};
}

Unexpected RowReader::no_object(std::string_view json) const {
  if (has_jq_)
    return fail(Errc::kInvalid, "--jq must give JSON objects with fields, one for each row",
                {"to leave a record out, use select() or empty"});
  if (!json_error_position(json))
    return fail(Errc::kInvalid, "a row must be a JSON object with fields",
                {json.starts_with('{') ? "" : "--jq can make one, as in --jq '{COLUMN: .}'"});
  return fail(Errc::kInvalid, "a row must be a JSON object, but the value is not JSON",
              {std::string(schema_hint(json))});
}

/// Later records probably have the field too, so no hint may offer to skip them.
Unexpected RowReader::no_column(std::string_view quoted) const {
  std::string field;
  assign_json_string(quoted, field);
  Error error{.code = Errc::kInvalid,
              .context = fmt::format("table '{}' {} {}", name_, kHasNoColumn, in_quotes(field)),
              .subject = std::string(kExpressionFault)};
  const std::string_view objection = db_.objection_to(field);
  if (!objection.empty()) {
    error.context += fmt::format(": {}", objection);
  } else if (table_.grows) {
    error.context += fmt::format(": spool adds none beyond {} columns", kGrownColumnsMax);
  }
  const std::string drop = fmt::format("del(.{})", quoted);
  error.hints = {objection.empty() ? "add the column, and run it again"
                                   : "to rename the field, add --jq " +
                                         shell_word(fmt::format(".NAME = .{} | {}", quoted, drop)),
                 "to drop the field, add --jq " + shell_word(drop)};
  return fail(error);
}

void RowReader::clear(TableRow& out) const {
  out.resize(columns_.size());
  for (SqlValue& value : out)
    value.kind = SqlValue::Kind::kMissing;
}

/// Returns the count of columns that `members_` give.
Result<std::size_t> RowReader::read_members(TableRow& out) {
  clear(out);
  std::size_t count = 0;
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const JsonMember& member = members_[i];
    const std::size_t index = column_of(i);
    // Null has no type, so its column comes with the first other value.
    if (index == kNoColumn && table_.grows && member.value == "null") continue;
    if (index == kNoColumn) return no_column(member.name);
    const SqlColumn& column = columns_[index];
    if (column.is_generated) continue;
    if (out[index].is_given())
      return fail(Errc::kInvalid,
                  fmt::format("two fields name the column {}", in_quotes(column.name)));
    TRY(convert_json(member.value, column, out[index]));
    ++count;
  }
  return count;
}

/// Gives the columns that the record's headers name their JSON as it is written.
void RowReader::restore_marked_json(const StoreItem& item, TableRow& out) {
  std::string field;
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const auto& [quoted, json] = members_[i];
    const std::size_t index = column_of(i);
    if (index == kNoColumn || !out[index].is_given()) continue;
    const SqlColumn& column = columns_[index];
    const bool is_string =
        json[0] == '"' && column.type == SqlColumn::Type::kJson && !column.is_array;
    if (!is_string && json != "null") continue;
    assign_json_string(quoted, field);
    if (std::ranges::contains(is_string ? item.json_strings : item.json_nulls, field))
      out[index] = {std::string(json)};
  }
}

/// Returns the column for that index of `members_`, or kNoColumn.
std::size_t RowReader::column_of(std::size_t member) {
  const std::string_view quoted = members_[member].name;
  if (member >= last_fields_.size()) last_fields_.resize(member + 1);
  const Fields::value_type*& last = last_fields_[member];
  if (last != nullptr && last->first == quoted) return last->second;
  auto found = fields_.find(quoted);
  if (found == fields_.end() && fields_.size() >= kKnownFieldsMax) return find_column(quoted);
  if (found == fields_.end()) found = fields_.emplace(quoted, find_column(quoted)).first;
  last = &*found;
  return found->second;
}

/// A name that differs only in case is the last resort.
std::size_t RowReader::find_column(std::string_view quoted) const {
  std::string name;
  assign_json_string(quoted, name);
  auto column = std::ranges::find(columns_, name, &SqlColumn::name);
  if (column == columns_.end())
    column = std::ranges::find(columns_, folded_name(name),
                               [](const SqlColumn& c) { return folded_name(c.name); });
  return column == columns_.end() ? kNoColumn : static_cast<std::size_t>(column - columns_.begin());
}

/// Returns the payload if `members_` are those of an envelope, and not of the primary key.
std::optional<std::string_view> RowReader::payload() const {
  std::optional<std::string_view> out;
  for (const JsonMember& member : members_) {
    if (member.name != R"("payload")" && member.name != R"("schema")") return std::nullopt;
    if (member.name == R"("payload")") out = member.value;
  }
  const auto is_it = [](const SqlColumn& c) { return c.is_key && c.name == "payload"; };
  return std::ranges::any_of(columns_, is_it) ? std::nullopt : out;
}

bool RowReader::read_key(std::string_view key, TableRow& out) {
  clear(out);
  if (takes_record_key_) {
    out[keys_[0]] = {std::string(key)};
    return true;
  }
  if (keys_.empty() || key.empty()) return false;
  const auto scan = [this](std::string_view json) {
    return take_json_members(json, members_) && json.empty();
  };
  const bool is_json = scan(key);
  if (const auto inner = is_json ? payload() : std::nullopt) (void)scan(key = *inner);
  if (is_json && key.starts_with('{'))
    return read_members(out).value_or(0) == keys_.size() &&
           std::ranges::all_of(keys_, [&](std::size_t i) { return out[i].is_given(); });
  if (keys_.size() > 1) return false;
  SqlValue& value = out[keys_[0]];
  const bool is_value = is_json && (key[0] == '"' || key[0] == '-' || is_digit(key[0]));
  if (is_value) return convert_json(key, columns_[keys_[0]], value).has_value();
  value.text = key;
  return convert_text(columns_[keys_[0]], value).has_value();
}

bool RowReader::is_row_of_key(const TableRow& row, const TableRow& key) const {
  return std::ranges::all_of(keys_, [&](std::size_t i) {
    // In an SQLite column without a type, "7" is not 7.
    return row[i].is_given() && row[i].text == key[i].text &&
           (columns_[i].type != SqlColumn::Type::kUntyped || row[i].kind == key[i].kind);
  });
}

std::optional<std::size_t> RowReader::take_key_hash(std::string_view& json) {
  skip_json_blanks(json);
  if (!json.starts_with('{') || !take_json_members(json, members_)) return std::nullopt;
  std::optional<std::size_t> out;
  for (std::size_t i = 0; i < members_.size(); ++i)
    if (const std::size_t index = column_of(i); index != kNoColumn && columns_[index].is_key)
      out = out.value_or(0) + std::hash<std::string_view>()(members_[i].value) * (2 * index + 1);
  return out;
}

std::string RowReader::primary_key_text(const TableRow* row) const {
  std::vector<std::string> parts;
  for (const std::size_t i : keys_) {
    parts.push_back(columns_[i].name);
    if (row != nullptr)
      parts.back() += (*row)[i].is_given() ? "=" + in_quotes((*row)[i].text) : " is generated";
  }
  return fmt::format("({})", fmt::join(parts, ", "));
}

}  // namespace spool
