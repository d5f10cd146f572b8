#include "engine/sources/tables/logged_table.h"

#include <algorithm>

#include "engine/sources/tables/column_exclusions.h"
#include "format/json_string.h"

namespace spool {

LoggedTable::Past LoggedTable::past_of(const RowColumn& column, const SavedTable& saved,
                                       std::span<const TableAttribute> now, bool has_saved_names) {
  const auto later = std::ranges::find(now, column.name, &TableAttribute::name);
  if (const SavedColumn* const same = saved.column_named(column.name)) {
    const bool has_moved = !has_saved_names && later != now.end() && later->number != same->number;
    return {same->type == column.type_hash && !has_moved};
  }
  const SavedColumn* const renamed =
      later != now.end() ? saved.column_numbered(later->number) : nullptr;
  return renamed != nullptr ? Past{renamed->type == column.type_hash, renamed->name} : Past{};
}

Result<LoggedTable> LoggedTable::read(const LogMessage& relation, const SourceTable& table,
                                      const SavedTable& saved, TableSource& source) {
  // The description of `table` may be older than the change.
  TRY_ASSIGN(const auto now, source.attributes(table.id));
  LoggedTable out;
  out.width_ = relation.columns.size();
  out.places_ = unhidden_columns(relation.columns, table, saved, now);
  const std::vector<RowColumn>& described = table.format.columns();
  std::vector<RowColumn> columns;
  for (const std::size_t place : out.places_) {
    const LoggedColumn& logged = relation.columns[place];
    const auto same = std::ranges::find(described, logged.name, &RowColumn::name);
    // REPLICA IDENTITY FULL marks all columns.
    const bool is_key =
        relation.has_full_identity ? same != described.end() && same->is_key : logged.is_identity;
    TRY_ASSIGN(RowColumn column, source.column(logged.name, logged.type, logged.modifier, is_key));
    columns.push_back(std::move(column));
  }
  const std::ptrdiff_t key_count =
      relation.has_full_identity
          ? std::ranges::count_if(described, &RowColumn::is_key)
          : std::ranges::count_if(relation.columns, &LoggedColumn::is_identity);
  const bool has_whole_key = std::ranges::count_if(columns, &RowColumn::is_key) == key_count;
  const bool has_saved_names = std::ranges::equal(
      columns, saved.columns, {}, [](const RowColumn& c) { return hash_of_word(c.name); },
      &SavedColumn::name);
  for (RowColumn& column : columns) {
    column.is_key = column.is_key && has_whole_key;  // A part of the key would merge rows.
    out.pasts_.push_back(past_of(column, saved, now, has_saved_names));
  }
  out.format_ = RowFormat(std::move(columns));
  return out;
}

bool LoggedTable::remove_excluded(std::vector<SqlCell>& row) const {
  if (row.size() != width_) return false;
  for (std::size_t i = 0; i < places_.size(); ++i)
    row[i] = row[places_[i]];
  row.resize(places_.size());
  return true;
}

std::optional<std::string_view> LoggedTable::last_value(std::size_t column,
                                                        std::span<const JsonMember> fields) const {
  const Past& past = pasts_[column];
  auto found = std::ranges::find(fields, format_.quoted_name(column), &JsonMember::name);
  if (found == fields.end() && past.earlier_name)
    found = std::ranges::find(fields, *past.earlier_name, [](const JsonMember& field) {
      return hash_of_word(unquote_json(field.name).value_or(""));
    });
  if (!past.is_valid || found == fields.end() || found->value == "null") return std::nullopt;
  return found->value;
}

}  // namespace spool
