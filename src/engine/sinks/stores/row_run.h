#pragma once
/// Collects consecutive rows, and inserts them in their order with few statements. Statements are
/// made from the database's own names alone. All text of a record is bound as a parameter, or is
/// data of COPY.
///
/// A long run goes by COPY, which cannot update. So its rows with primary keys are presumed to be
/// new, until one is not. From then on, such rows go by upserts.
///
/// Rows that lack different columns share a statement wherever that has the same effect:
/// - A new row gets null in a column without a default, and otherwise the keyword DEFAULT.
/// - An upsert passes null, and keeps the old value for it. That needs a column without a default
///   that no other row clears, and a table without triggers, which could tell the difference.

#include <string>
#include <unordered_map>
#include <vector>

#include "engine/databases/database.h"

namespace spool {

class RowRun {
 public:
  /// Borrows both.
  RowRun(Database& db, const SqlTable& table) : db_(db), table_(table) {}

  /// Swaps `row` for a spare one, and may send rows. With `replaces`, the row updates the one that
  /// has its primary key.
  [[nodiscard]] Result<void> add(TableRow& row, std::size_t item, bool replaces);
  /// Sends or queues all rows. Errc::kExists, now or from the next sync, means that a row was not
  /// new: roll back, and call expect_updates().
  [[nodiscard]] Result<void> send();
  /// Drops the rows that are not sent yet.
  void clear() { items_.clear(); }
  void expect_updates() { expects_updates_ = true; }

  bool has_sent = false;  ///< send() sets it.

 private:
  /// For each column, it has the bits of what some rows have there: a value, null, or nothing.
  using Shape = std::string;
  /// Consecutive rows that fit one statement.
  struct Part {
    std::size_t first = 0;
    std::size_t count = 0;
    Shape shape = {};
    bool upserts = false;
  };

  [[nodiscard]] bool may_copy(const Part& all) const;
  [[nodiscard]] Part next_part(std::size_t first, bool upserts) const;
  [[nodiscard]] bool may_join(const Part& part, const TableRow& row) const;
  [[nodiscard]] std::size_t key_hash(const TableRow& row) const;
  [[nodiscard]] Result<void> insert(const Part& part);
  [[nodiscard]] const std::string& statement(const Part& part);
  [[nodiscard]] std::string insert_text(const Part& part) const;
  [[nodiscard]] std::string conflict_text(const Shape& shape) const;
  [[nodiscard]] std::string target_text(const Shape& shape) const;

  Database& db_;
  const SqlTable& table_;
  const std::vector<SqlColumn>& columns_ = table_.columns;
  bool expects_updates_ = false;

  std::vector<std::size_t> items_;  ///< It has the item of each row.
  std::vector<TableRow> rows_;      ///< Spare ones follow the rows, and keep their memory.
  Shape shape_;                     ///< This is of all rows.
  bool replaces_ = false;

  std::unordered_map<std::string, std::string> statements_;
  // These are scratch space.
  std::string statement_key_;
  std::vector<SqlValue> parameters_;
};

}  // namespace spool
