#pragma once
/// Applies records to a table, with the same effect as if each had a statement of its own.
/// Statements are made from the database's own names alone; all text of a record is bound as a
/// parameter, or is data of COPY.
///
/// Consecutive rows with the same columns form a run. A long run goes by COPY, which cannot update.
/// So after the first row that exists already, rows with a primary key go by INSERT.

#include <map>
#include <string>
#include <vector>

#include "engine/stores/database.h"
#include "engine/stores/record_store.h"
#include "engine/stores/row_reader.h"

namespace spool {

/// What a job's positions remember about its rows.
struct RowHistory {
  bool has_appended = false;    ///< A row has come without its whole primary key.
  bool has_other_keys = false;  ///< A record's key has differed from its row's primary key.
};

class RowWriter {
 public:
  /// Borrows `db`. `name` is the value of --to-table.
  RowWriter(Database& db, const SqlTable& table, const std::string& name, bool has_jq,
            Reporter reporter);

  /// Returns whether it was made for a table with the same name and columns.
  [[nodiscard]] bool fits(const SqlTable& table) const;

  /// Applies a range of `items` in the open transaction, and waits for the database. After an
  /// error, the caller must roll that back, and `history` is unchanged:
  /// - With Errc::kInvalid, an item is bad, and Database::blamed may say which.
  /// - With Errc::kExists, the writer has changed its method, and the range is to be tried again.
  [[nodiscard]] Result<void> apply(StoreItems items, ItemRange range);
  /// Returns whether the last apply() has sent anything, which a failure must then roll back.
  [[nodiscard]] bool has_sent() const { return has_sent_; }
  /// Fails like apply() for an item that is bad whatever the table holds. It sends nothing.
  [[nodiscard]] Result<void> check(const StoreItem& item);

  RowHistory history;

 private:
  /// Says what a row does if its primary key is in the table.
  enum class Method : std::uint8_t {
    kAppend,  ///< It lacks the key, which the database generates, or the table has none.
    kUpsert,
    kWatch,  ///< Its record has no key, so an update is to be reported first.
  };

  [[nodiscard]] Result<void> apply_all(StoreItems items, ItemRange range);
  template <class Take>
  [[nodiscard]] Result<void> read_rows(const StoreItem& item, Take take);
  [[nodiscard]] Result<void> read_tombstone(const StoreItem& item);
  [[nodiscard]] Result<void> add_row(std::size_t index, const StoreItem& item);
  [[nodiscard]] Result<bool> update_row(std::size_t index);
  [[nodiscard]] Result<void> delete_row(std::size_t index);
  /// Returns tests or assignments such as `"id" = $1` for the given columns of `row` that are in
  /// the primary key, or for the others. It appends their parameters to `values`.
  [[nodiscard]] std::vector<std::string> equations(const TableRow& row, bool of_key,
                                                   std::vector<SqlValue>& values) const;
  [[nodiscard]] Result<void> send_run();
  [[nodiscard]] std::size_t rows_with_distinct_keys(std::size_t first, std::size_t most) const;
  [[nodiscard]] std::string run_target() const;
  [[nodiscard]] const std::string& insert_statement(std::size_t rows);
  void warn_of_unordered_update();

  Database& db_;
  const std::string table_;  ///< This is the name as SQL.
  const bool takes_copy_;
  const Reporter reporter_;
  RowReader reader_;
  TableRow row_;
  TableRow key_;
  std::string other_key_;  ///< For messages, this is the first key of this run that has differed.

  bool expects_updates_ = false;  ///< COPY has met an existing row.
  bool has_warned_of_order_ = false;
  bool has_sent_ = false;
  bool has_copied_keys_ = false;  ///< The last apply() has sent rows with primary keys by COPY.

  struct Run {
    std::string shape;
    Method method = Method::kAppend;
    std::size_t width = 0;
    std::vector<std::size_t> items;  ///< It has the item of each row.
    /// It has `width` values for each row, and then spare ones, which keep their memory.
    std::vector<SqlValue> values;
    std::map<std::size_t, std::string> statements;  ///< These insert so many rows.
  } run_;
};

}  // namespace spool
