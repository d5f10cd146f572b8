#include "engine/stores/row_reader.h"

#include <strings.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "engine/consume/record_filter.h"
#include "engine/stores/new_columns.h"
#include "format/escapes.h"

namespace spool {
namespace {

void skip_json_blanks(std::string_view& json) {
  while (!json.empty() && (json[0] == ' ' || json[0] == '\n' || json[0] == '\r' || json[0] == '\t'))
    json.remove_prefix(1);
}

/// spool has chosen the type of such a column, so the database must not convert "007" or 1 for it.
Result<void> check_chosen_type(std::string_view json, const SqlColumn& column) {
  const bool is_number = json[0] == '-' || is_digit(json[0]);
  if (json[0] == 'n' || column.is_array ||
      (column.type == SqlColumn::Type::kBoolean
           ? json[0] == 't' || json[0] == 'f'
           : column.type != SqlColumn::Type::kDecimal || is_number))
    return {};
  return fail(
      Errc::kInvalid,
      fmt::format("the field {} has another JSON type than its column", in_quotes(column.name)),
      {"convert it with --jq, or change the column's type to text, which takes any value"});
}

}  // namespace

RowReader::RowReader(std::string name, const SqlTable& table, bool has_jq)
    : table_(std::move(name)), columns_(table.columns), has_jq_(has_jq), grows_(table.grows) {
  for (const SqlColumn& column : columns_)
    key_shape_ += column.is_key ? '1' : '0';
  first_key_ = key_shape_.find('1');
  takes_record_key_ = has_primary_key() && key_shape_.rfind('1') == first_key_ &&
                      columns_[first_key_].name == kRecordKeyColumn.name;
}

Result<void> RowReader::read_row(std::string_view& json, TableRow& out) {
  skip_json_blanks(json);
  const std::string_view whole = json;
  if (!json.starts_with('{') || !take_json_members(json, members_) || members_.empty())
    return no_object(whole);
  skip_json_blanks(json);
  TRY(read_members(out));
  // There, a row replaces the earlier one, so that no column keeps an outdated value.
  for (std::size_t i = 0; grows_ && i < columns_.size(); ++i)
    if (!columns_[i].is_key && !columns_[i].is_generated && std::exchange(out.shape[i], '1') == '0')
      out.values[i] = {"null", SqlValue::Kind::kNull};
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

Result<void> RowReader::read_members(TableRow& out) {
  out.values.resize(columns_.size());
  out.shape.assign(columns_.size(), '0');
  std::size_t likely = 0;
  for (const JsonMember& member : members_) {
    const auto found = find_column(member.name, likely);
    // Null has no type, so its column comes with the first other value.
    if (!found && grows_ && member.value == "null") continue;
    TRY_ASSIGN(const std::size_t index, found);
    likely = index + 1;
    const SqlColumn& column = columns_[index];
    if (column.is_generated) continue;
    if (std::exchange(out.shape[index], '1') == '1')
      return fail(Errc::kInvalid,
                  fmt::format("two fields name the column {}", in_quotes(column.name)));
    if (grows_) TRY(check_chosen_type(member.value, column));
    TRY(convert_json(member.value, column, out.values[index]));
  }
  if (out.shape.find('1') != out.shape.npos || (grows_ && !columns_.empty())) return {};
  return fail(Errc::kInvalid, "the row has only fields for generated columns");
}

/// Fields tend to come in the order of the columns, so `likely` is tried first. A name that differs
/// only in case is the last resort.
Result<std::size_t> RowReader::find_column(std::string_view quoted, std::size_t likely) {
  std::string_view name = quoted.substr(1, quoted.size() - 2);
  if (std::ranges::find(name, '\\') != name.end()) {
    assign_json_string(quoted, name_);
    name = name_;
  }
  if (likely < columns_.size() && columns_[likely].name == name) return likely;
  auto column = std::ranges::find(columns_, name, &SqlColumn::name);
  if (column == columns_.end())
    column = std::ranges::find_if(columns_, [&](const SqlColumn& c) {
      return c.name.size() == name.size() &&
             ::strncasecmp(c.name.data(), name.data(), name.size()) == 0;
    });
  if (column != columns_.end()) return static_cast<std::size_t>(column - columns_.begin());
  return fail(Errc::kInvalid,
              fmt::format("table '{}' has no column for the field {}", table_, in_quotes(name)),
              {"add the column, or drop the field with --jq 'del(.FIELD)'"});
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
  if (takes_record_key_) {
    out.values.resize(columns_.size());
    out.shape = key_shape_;
    set_record_key(key, out);
    return true;
  }
  if (!has_primary_key() || key.empty()) return false;
  const auto scan = [this](std::string_view json) {
    return take_json_members(json, members_) && json.empty();
  };
  const bool is_json = scan(key);
  if (const auto inner = is_json ? payload() : std::nullopt) (void)scan(key = *inner);
  if (is_json && key.starts_with('{')) return read_members(out) && out.shape == key_shape_;
  if (key_shape_.rfind('1') != first_key_) return false;
  out.values.resize(columns_.size());
  out.shape = key_shape_;
  SqlValue& value = out.values[first_key_];
  const bool is_value = is_json && (key[0] == '"' || key[0] == '-' || is_digit(key[0]));
  if (is_value) return convert_json(key, columns_[first_key_], value).has_value();
  value.text = key;
  return convert_text(columns_[first_key_], value).has_value();
}

bool RowReader::is_row_of_key(const TableRow& row, const TableRow& key) const {
  for (std::size_t i = first_key_; i < columns_.size(); ++i) {
    if (!columns_[i].is_key) continue;
    if (!row.has(i) || row.values[i].text != key.values[i].text) return false;
    // In an SQLite column without a type, "7" is not 7.
    if (columns_[i].type == SqlColumn::Type::kUntyped && row.values[i].kind != key.values[i].kind)
      return false;
  }
  return true;
}

std::string RowReader::primary_key_text(const TableRow* row) const {
  std::vector<std::string> parts;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if (!columns_[i].is_key) continue;
    parts.push_back(columns_[i].name);
    if (row != nullptr)
      parts.back() += row->has(i) ? "=" + in_quotes(row->values[i].text) : " is generated";
  }
  return fmt::format("({})", fmt::join(parts, ", "));
}

}  // namespace spool
