#pragma once
/// Creates the table of --to-table, and adds columns to it. No other table is altered, unless its
/// owner gives it the same constraint, `spool_adds_columns`. No column is ever changed or dropped.
///
/// SQLite's columns have no type, so each value keeps its own. In PostgreSQL, a column gets the
/// JSON type of its first value, and nothing is guessed from the text of a string.

#include "engine/stores/database.h"
#include "engine/stores/record_store.h"

namespace spool {

struct NewColumn {
  std::string name;
  std::string_view type;  ///< in PostgreSQL
  bool is_key = false;
};
/// As the only primary key, this column takes the key of each record.
inline const NewColumn kRecordKeyColumn{"spool_key", "text", true};

/// Returns those of `known`, and then those of the rows' fields, that the table lacks.
[[nodiscard]] std::vector<NewColumn> missing_columns(const Database& db, const SqlTable& table,
                                                     const std::vector<NewColumn>& known,
                                                     StoreItems items);
/// Creates or alters the table in the open transaction.
[[nodiscard]] Result<void> add_columns(Database& db, const SqlTable& table,
                                       const std::vector<NewColumn>& columns);

}  // namespace spool
