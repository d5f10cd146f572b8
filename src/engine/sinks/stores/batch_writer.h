#pragma once
/// Writes a batch to a table, and finds the items that the database refuses. Each try has a
/// savepoint, so a refused item costs a rollback, but no commit.
///
/// Some errors can only be a row's fault. With others, such as that of a trigger, an item that
/// fails alone is bad only if another one succeeds. A broken table thus stops the job, and does not
/// turn every record into a dead letter.

#include <array>
#include <optional>

#include "engine/sinks/stores/row_writer.h"

namespace spool {

class BatchWriter {
 public:
  /// The arguments are those of RowWriter.
  BatchWriter(Database& db, const SqlTable& table, const std::string& name, bool has_jq)
      : rows(db, table, name, has_jq), db_(db) {}

  /// Applies all items that the database takes, in the open transaction. The result and
  /// `streak_max` are as for RecordStore::stage(), but the caller must roll back a batch that is
  /// given up. A total gets no second try, and any error of it is a refusal.
  [[nodiscard]] Result<StagedBatch> write(StoreItems items, std::int64_t streak_max);

  RowWriter rows;

 private:
  /// A try that has failed, and has been undone.
  struct Refusal {
    Error error;
    ItemRange blamed;
    bool ends_transaction = false;  ///< SQLite does that for ON CONFLICT ROLLBACK.
  };
  using Outcome = Result<std::optional<Refusal>>;

  /// Without `keeps`, it also undoes a success.
  [[nodiscard]] Outcome attempt(StoreItems items, ItemRange range, RowWriter::Method method,
                                bool keeps = true);
  [[nodiscard]] Outcome attempt_in_steps(StoreItems items, ItemRange range, Refusal first,
                                         bool keeps = true);
  [[nodiscard]] Result<bool> undo();
  [[nodiscard]] Result<Error> judge(StoreItems items, std::size_t index, Error error);
  [[nodiscard]] Result<bool> would_succeed(const StoreItem& item);

  Database& db_;
  bool has_savepoint_ = false;
  /// These say what has succeeded of rows, and of tombstones. One says nothing about the other.
  struct Successes {
    bool is_recent = false;         ///< One has succeeded in this transaction.
    std::optional<StoreItem> last;  ///< It is tried again for an item that has no neighbours.
  };
  std::array<Successes, 2> successes_;
};

}  // namespace spool
