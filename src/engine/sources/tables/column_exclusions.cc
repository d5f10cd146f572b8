#include "engine/sources/tables/column_exclusions.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/shell_words.h"

namespace spool {
namespace {

/// Returns the folded names that one value of the option may mean in a table. A column's name may
/// have dots, and the table may be named as it was `given`, or with or without its schema.
std::set<std::string> excluded_by_value(const std::string& value, const std::string& given,
                                        const SourceTable& table) {
  const std::string name = folded_name(value);
  std::string whole = "." + folded_name(table.name);
  std::erase(whole, '"');
  std::set<std::string> out{name};
  for (std::size_t dot = name.find('.'); dot != name.npos; dot = name.find('.', dot + 1))
    if (const std::string prefix = name.substr(0, dot);
        prefix == folded_name(given) || whole.ends_with("." + prefix))
      out.insert(name.substr(dot + 1));
  return out;
}

std::set<std::string> excluded_by_values(const std::vector<std::string>& values,
                                         const std::string& given, const SourceTable& table) {
  std::set<std::string> out;
  for (const std::string& value : values)
    out.merge(excluded_by_value(value, given, table));
  return out;
}

/// SQLite's columns have no lasting numbers. A rename keeps the position, unless earlier columns
/// are dropped too.
bool may_be_renamed_in_sqlite(const HiddenColumn& earlier, const SourceColumn& column,
                              const SourceTable& table, const SavedTable& saved) {
  const auto has_its_name = [&](const SourceColumn& c) { return c.row.name == earlier.name; };
  return column.number <= earlier.number && saved.column_named(column.row.name) == nullptr &&
         std::ranges::none_of(table.columns, has_its_name);
}

bool is_hidden_column(const HiddenColumn& earlier, const SourceColumn& column,
                      const SourceTable& table, const SavedTable& saved) {
  const std::string name = folded_name(column.row.name);
  if (name == earlier.given || name == folded_name(earlier.name)) return true;
  return table.id == 0 ? may_be_renamed_in_sqlite(earlier, column, table, saved)
                       : table.id == saved.id && column.number == earlier.number;
}

/// `names_before` are the last run's SourceTable::excluded_names.
Result<void> exclude_from_table(const SavedTable& saved, const std::set<std::string>& names_before,
                                bool uses_key, SourceTable& table) {
  std::vector<RowColumn> stored;
  for (SourceColumn& column : table.columns) {
    const std::string name = folded_name(column.row.name);
    std::set<std::string> known_as{name};
    bool was_excluded = names_before.contains(name);
    for (const HiddenColumn& earlier : saved.hidden)
      if (is_hidden_column(earlier, column, table, saved)) {
        known_as.insert(earlier.given);
        was_excluded = true;
      }
    for (const std::string& given : known_as)
      if (table.excluded_names.contains(given)) {
        table.hidden.push_back({column.number, given, column.row.name});
        column.is_excluded = true;
      }
    if (column.is_excluded && column.row.is_key && uses_key)
      return fail(Errc::kUsage, fmt::format("--exclude-column: '{}' is part of the key of {}",
                                            column.row.name, table.name));
    if (was_excluded && column.is_stored())
      return fail(
          Errc::kConflict,
          fmt::format("the job excludes the column '{}' of {}, and this run would publish it",
                      column.row.name, table.name),
          {"add --exclude-column " + shell_word(column.row.name),
           "to publish the column, capture the table in a new topic"});
    if (column.is_stored()) stored.push_back(column.row);
  }
  if (stored.empty())
    return fail(Errc::kUsage, fmt::format("--exclude-column leaves no column of {}", table.name));
  table.format = RowFormat(std::move(stored));
  return {};
}

/// Returns whether the column `number` may have been at `place` in the log. Each column that has
/// been dropped before it may have been there at the time, or not.
bool may_have_had_place(int number, std::size_t place, std::span<const TableAttribute> now) {
  const auto found = std::ranges::find(now, number, &TableAttribute::number);
  if (found == now.end()) return now.empty();  // The whole table was dropped.
  const auto dropped = std::ranges::count(now.begin(), found, "", &TableAttribute::name);
  return std::cmp_less_equal(place, found - now.begin()) &&
         std::cmp_greater_equal(place, found - now.begin() - dropped);
}

}  // namespace

Result<void> apply_exclusions(const CaptureOptions& options, const CaptureState& state,
                              const Reporter& reporter, std::vector<SourceTable>& tables) {
  std::set<std::string> found;
  for (std::size_t i = 0; i < tables.size(); ++i) {
    SourceTable& table = tables[i];
    const auto& [given, topic] = options.tables[i];
    table.excluded_names = excluded_by_values(options.excluded, given, table);
    if (const auto saved = state.tables.find(topic); saved != state.tables.end()) {
      TRY(exclude_from_table(saved->second, excluded_by_values(state.excluded, given, table),
                             !options.has_key_from, table));
    } else {
      TRY(exclude_from_table({}, {}, !options.has_key_from, table));
    }
    for (const HiddenColumn& column : table.hidden)
      for (const std::string& value : options.excluded)
        if (excluded_by_value(value, given, table).contains(column.given)) found.insert(value);
  }
  for (const std::string& value : options.excluded) {
    if (found.contains(value) || std::ranges::contains(state.excluded, value)) continue;
    const std::string text = fmt::format("--exclude-column: no table has a column '{}'", value);
    if (state.tables.empty()) return fail(Errc::kUsage, text);
    reporter.warning(text, {"if that is a mistake, the topic gets the column that was meant"});
  }
  return {};
}

std::vector<std::size_t> unhidden_columns(std::span<const LoggedColumn> logged,
                                          const SourceTable& table, const SavedTable& saved,
                                          std::span<const TableAttribute> now) {
  std::set<std::string> names = table.excluded_names;
  std::set<int> numbers;
  for (const HiddenColumn& column : saved.hidden) {
    names.insert({column.given, folded_name(column.name)});
    numbers.insert(column.number);
  }
  for (const TableAttribute& column : now)
    if (!column.name.empty() && names.contains(folded_name(column.name)))
      numbers.insert(column.number);

  std::vector<std::size_t> out;
  for (std::size_t place = 0; place < logged.size(); ++place) {
    const std::string_view name = logged[place].name;
    const SavedColumn* const earlier = saved.column_named(name);
    const auto later = std::ranges::find(now, name, &TableAttribute::name);
    // A name that came and went between two looks at the catalogue is known only by its place.
    const bool is_passing = earlier == nullptr && later == now.end();
    const bool is_hidden = names.contains(folded_name(std::string(name))) ||
                           std::ranges::any_of(numbers, [&](int number) {
                             return (earlier != nullptr && earlier->number == number) ||
                                    (later != now.end() && later->number == number) ||
                                    (is_passing && may_have_had_place(number, place, now));
                           });
    if (!is_hidden) out.push_back(place);
  }
  return out;
}

}  // namespace spool
