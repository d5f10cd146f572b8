#pragma once
/// Creates the table of --to-table, and adds columns to it. No other table is altered, unless its
/// owner gives it the same constraint, `spool_adds_columns`. No column is ever changed or dropped.
///
/// A column gets the JSON type of its first value, and nothing is guessed from the text of a
/// string. In SQLite, only a table of totals has types. Elsewhere each value keeps its own.

#include "engine/databases/database.h"
#include "engine/sinks/stores/record_store.h"

namespace spool {

struct NewColumn {
  std::string name;
  std::string_view type;  ///< It is PostgreSQL's. If it is empty, the first value chooses it.
  bool is_key = false;
  bool is_optional = false;  ///< It is made only once a row has it, and --jq may change its type.
  bool begins_with_decimal_text = false;  ///< Its first value is a string such as "9.50".
};
/// As the only primary key, this column takes the key of each record.
inline const NewColumn kRecordKeyColumn{"spool_key", "text", true};
/// Beyond these, a field gets no column. More fields are probably the keys of a map.
inline constexpr std::size_t kGrownColumnsMax = 500;

/// Returns those of `known`, and then those of the rows' fields, that the table lacks. It leaves
/// out a field that can get no column, whose record is then bad.
[[nodiscard]] std::vector<NewColumn> missing_columns(const Database& db, const SqlTable& table,
                                                     const std::vector<NewColumn>& known,
                                                     StoreItems items);
/// Creates or alters the table in the open transaction.
[[nodiscard]] Result<void> add_columns(Database& db, const SqlTable& table,
                                       const std::vector<NewColumn>& columns);

}  // namespace spool
