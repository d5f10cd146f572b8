#include "engine/stores/new_columns.h"

#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "format/json_members.h"

namespace spool {
namespace {

/// Beyond these, a field gets no column, and its record is bad. More fields are probably the keys
/// of a map, and PostgreSQL would cut a longer name.
constexpr std::size_t kAddedColumnsMax = 500;
constexpr std::size_t kColumnNameBytesMax = 63;

/// Returns nothing for null.
std::string_view type_of_json(std::string_view json) {
  if (json[0] == 'n') return {};
  if (json[0] == '"') return "text";
  if (json[0] == '{' || json[0] == '[') return "jsonb";
  return json[0] == 't' || json[0] == 'f' ? "boolean" : "numeric";
}

}  // namespace

std::vector<NewColumn> missing_columns(const Database& db, const SqlTable& table,
                                       const std::vector<NewColumn>& known, StoreItems items) {
  std::vector<NewColumn> out;
  std::set<std::string> names;
  const auto add = [&](const NewColumn& column) {
    if (column.name.empty() || column.name.size() > kColumnNameBytesMax ||
        column.name.contains('\0') || names.size() >= kAddedColumnsMax)
      return;
    if (names.insert(folded_name(column.name)).second) out.push_back(column);
  };
  for (const SqlColumn& column : table.columns)
    names.insert(folded_name(column.name));
  std::ranges::for_each(known, add);
  std::set<std::string_view> met;
  std::vector<JsonMember> members;
  for (const StoreItem* const item : items) {
    std::string_view rest = item->text;
    for (std::size_t at = 0; (at = rest.find_first_not_of(" \t\r\n")) != rest.npos;) {
      if (rest[at] != '{' || !take_json_members(rest = rest.substr(at), members)) break;
      for (const JsonMember& member : members) {
        NewColumn column{{}, type_of_json(member.value)};
        if ((column.type.empty() && db.has_types) || !met.insert(member.name).second) continue;
        assign_json_string(member.name, column.name);
        add(column);
      }
    }
  }
  return out;
}

Result<void> add_columns(Database& db, const SqlTable& table,
                         const std::vector<NewColumn>& columns) {
  std::vector<std::string> parts;
  std::vector<std::string> keys;
  for (const NewColumn& column : columns) {
    parts.push_back(sql_name(column.name));
    if (column.is_key) keys.push_back(parts.back());
    if (db.has_types) parts.back().append(" ").append(column.type);
    if (table.exists)
      TRY(db.query(fmt::format("alter table {} add column {}", table.name, parts.back())));
  }
  if (table.exists || columns.empty()) return {};
  if (!keys.empty()) parts.push_back(fmt::format("primary key ({})", fmt::join(keys, ", ")));
  TRY(db.query(fmt::format("create table {} ({}, constraint spool_adds_columns check (true))",
                           table.name, fmt::join(parts, ", "))));
  return {};
}

}  // namespace spool
