#include "engine/sinks/stores/new_columns.h"

#include <unordered_map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "engine/databases/sql_number.h"
#include "format/json_members.h"

namespace spool {
namespace {

/// `json` is not null.
std::string_view type_of_json(std::string_view json) {
  if (json[0] == '"') return "text";
  if (json[0] == '{' || json[0] == '[') return "jsonb";
  return json[0] == 't' || json[0] == 'f' ? "boolean" : "numeric";
}

/// Returns the type with which a column is declared, or nothing.
std::string_view declared_type(const Database& db, const SqlTable& table, const NewColumn& column) {
  if (db.has_types) return column.type;
  if (!table.has_totals) return {};
  if (column.type == "bigint") return "integer";
  // SQLite would store a whole numeric as an integer, and then divide it as one.
  if (column.type == "numeric" && !column.is_key) return "real";
  return column.type == "jsonb" ? "text" : column.type;
}

/// Collects the columns that a table lacks, and chooses their types from their values.
class ColumnChooser {
 public:
  ColumnChooser(const Database& db, const SqlTable& table)
      : db_(db), needs_types_(db.has_types || table.has_totals) {
    for (const SqlColumn& column : table.columns)
      by_name_.emplace(folded_name(column.name), kNone);
  }

  /// Returns the index in `columns_`, or kNone if the table has that column or cannot get it.
  std::size_t add(const NewColumn& column) {
    const std::string name = folded_name(column.name);
    if (const auto found = by_name_.find(name); found != by_name_.end()) return found->second;
    if (!db_.objection_to(column.name).empty() || by_name_.size() >= kGrownColumnsMax) return kNone;
    columns_.push_back(column);
    return by_name_[name] = columns_.size() - 1;
  }
  /// The member must outlive this object.
  void add_field(const JsonMember& member) {
    // Null has no type, so its column comes with the first other value.
    if (needs_types_ && member.value == "null") return;
    const auto [field, is_new] = by_field_.try_emplace(member.name);
    if (is_new) {
      NewColumn column{.name = {}, .type = {}, .is_optional = true};
      assign_json_string(member.name, column.name);
      field->second = add(column);
    }
    if (field->second != kNone) add_value(member.value, columns_[field->second]);
  }
  std::vector<NewColumn> take() {
    for (NewColumn& column : columns_)
      if (column.is_key && column.type.empty()) column.type = "text";
    std::erase_if(columns_, [&](const NewColumn& column) {
      return column.is_optional || (needs_types_ && column.type.empty());
    });
    return std::move(columns_);
  }

 private:
  static constexpr std::size_t kNone = SIZE_MAX;

  void add_value(std::string_view json, NewColumn& column) const {
    const bool is_first = std::exchange(column.is_optional, false);
    if (json == "null") return;
    const std::string_view type = type_of_json(json);
    const std::string_view text = type == "text" ? json.substr(1, json.size() - 2) : json;
    if (column.type.empty() || (is_first && !keeps_type(column.type, json))) {
      column.type = type;
      column.begins_with_decimal_text =
          type == "text" && !column.is_key && text.contains('.') && is_json_number_text(text);
    }
    // A total that its column refuses would stop the job before there is a table to change.
    if (column.is_key && !suits_key(column.type, json)) column.type = "text";
  }
  /// Returns whether a result of --jq still has the type that its column would have without it.
  static bool keeps_type(std::string_view type, std::string_view json) {
    if (type == "bigint") return json.find_first_not_of("-0123456789") == json.npos;
    return type_of_json(json) == (type == "numeric" ? "numeric" : "text");
  }
  bool suits_key(std::string_view type, std::string_view json) const {
    if (type == "jsonb") return type_of_json(json) == type;
    if (type != "numeric" && type != "boolean") return true;
    using enum SqlColumn::Type;
    const SqlColumn key{.name = {},
                        .type = type == "numeric" ? kDecimal : kBoolean,
                        .is_own = true,
                        .is_lax = !db_.has_types};
    SqlValue value;
    return convert_json(json, key, value) && value.has_text();
  }

  const Database& db_;
  const bool needs_types_;
  std::vector<NewColumn> columns_;
  std::unordered_map<std::string, std::size_t> by_name_;        ///< The names are folded.
  std::unordered_map<std::string_view, std::size_t> by_field_;  ///< The names are JSON.
};

}  // namespace

std::vector<NewColumn> missing_columns(const Database& db, const SqlTable& table,
                                       const std::vector<NewColumn>& known, StoreItems items) {
  ColumnChooser chooser(db, table);
  for (const NewColumn& column : known)
    (void)chooser.add(column);
  std::vector<JsonMember> members;
  for (const StoreItem* const item : items) {
    std::string_view rest = item->text;
    for (std::size_t at = 0; (at = rest.find_first_not_of(" \t\r\n")) != rest.npos;) {
      if (rest[at] != '{' || !take_json_members(rest = rest.substr(at), members)) break;
      for (const JsonMember& member : members)
        chooser.add_field(member);
    }
  }
  return chooser.take();
}

Result<void> add_columns(Database& db, const SqlTable& table,
                         const std::vector<NewColumn>& columns) {
  if (columns.empty()) return {};
  std::vector<std::string> parts;
  std::vector<std::string> keys;
  for (const NewColumn& column : columns) {
    std::string& part = parts.emplace_back(sql_name(column.name));
    if (column.is_key) keys.push_back(part);
    if (const auto type = declared_type(db, table, column); !type.empty()) (part += ' ') += type;
    if (!db.has_types) (part += ' ') += kOwnColumnConstraint;
    if (table.exists) TRY(db.send(fmt::format("alter table {} add column {}", table.name, part)));
  }
  if (!keys.empty()) parts.push_back(fmt::format("primary key ({})", fmt::join(keys, ", ")));
  if (!table.exists)
    TRY(db.send(fmt::format("create table {} ({}, constraint spool_adds_columns check (true))",
                            table.name, fmt::join(parts, ", "))));
  for (const NewColumn& column : columns)
    if (db.has_types)
      TRY(db.send(fmt::format("comment on column {}.{} is '{}'", table.name, sql_name(column.name),
                              kOwnColumnComment)));
  TRY(db.sync());
  return {};
}

}  // namespace spool
