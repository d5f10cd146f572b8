#pragma once
/// Applies records to a table, with the same effect as if each had a statement of its own. A row
/// with the whole primary key is inserted or updated, any other row is appended, and a tombstone
/// deletes.

#include <string>
#include <vector>

#include "engine/databases/database.h"
#include "engine/sinks/stores/record_store.h"
#include "engine/sinks/stores/row_reader.h"
#include "engine/sinks/stores/row_run.h"

namespace spool {

/// What a job's positions remember about its rows.
struct RowHistory {
  bool has_appended = false;    ///< A row has come without its whole primary key.
  bool has_other_keys = false;  ///< A record's key has differed from its row's primary key.
};

class RowWriter {
 public:
  /// Borrows `db`. `name` is the value of --to-table.
  RowWriter(Database& db, SqlTable table, const std::string& name, bool has_jq);
  RowWriter(const RowWriter&) = delete;
  RowWriter& operator=(const RowWriter&) = delete;

  [[nodiscard]] const SqlTable& table() const { return table_; }
  [[nodiscard]] RowReader& reader() { return reader_; }

  /// Says how a row with its primary key is written.
  enum class Method : std::uint8_t {
    kUpsert,
    /// By UPDATE, or else INSERT. That is slow, but an upsert also fails on the rules for a new row
    /// if the row exists, and some tables take none.
    kSteps,
  };
  /// Applies a range of `items` in the open transaction, and waits for the database. After an
  /// error, the caller must roll that back, and `history` is unchanged:
  /// - With Errc::kInvalid, an item is bad, and Database::blamed may say which.
  /// - With Errc::kExists, the writer has changed its method, and the range is to be tried again.
  [[nodiscard]] Result<void> apply(StoreItems items, ItemRange range, Method method);
  /// Returns whether the last apply() has sent anything, which a failure must then roll back.
  [[nodiscard]] bool has_sent() const { return run_.has_sent; }
  /// Returns whether the last apply() may have failed in an upsert.
  [[nodiscard]] bool has_upserted() const { return has_sent() && has_upserts_; }
  /// Fails like apply() for an item that is bad whatever the table holds. It sends nothing.
  [[nodiscard]] Result<void> check(const StoreItem& item);

  RowHistory history;

 private:
  [[nodiscard]] Result<void> apply_all(StoreItems items, ItemRange range, Method method);
  template <class Take>
  [[nodiscard]] Result<void> read_rows(const StoreItem& item, Take take);
  [[nodiscard]] Result<void> check_primary_key(const StoreItem& item) const;
  [[nodiscard]] Result<void> read_tombstone(const StoreItem& item);
  [[nodiscard]] Result<void> add_row(std::size_t index, const StoreItem& item, Method method);
  [[nodiscard]] Result<void> update_or_insert(std::size_t index);
  [[nodiscard]] Result<bool> update_row(std::size_t index);
  [[nodiscard]] Result<void> delete_row(std::size_t index);
  /// Returns a test such as `"id" = $1` for the primary key of `row`, and appends its parameters.
  [[nodiscard]] std::string key_test(const TableRow& row, std::vector<SqlValue>& values) const;
  /// Sends the rows so far, for a statement that is to follow them.
  [[nodiscard]] Result<void> end_run();

  Database& db_;
  const SqlTable table_;
  RowReader reader_;
  RowRun run_{db_, table_};
  std::vector<std::size_t> needed_;  ///< These columns are SqlColumn::is_needed.
  TableRow row_;
  TableRow key_;
  std::string other_key_;  ///< For messages, this is the first key of this run that has differed.
  bool has_upserts_ = false;
  bool has_met_captured_ = false;  ///< Foreign keys may be switched off.
};

}  // namespace spool
