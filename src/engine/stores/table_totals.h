#pragma once
/// Turns a batch of records into the changed rows of a table of totals. The states are in the same
/// database, in `spool_state`, and change in the transaction that has the rows and the positions.
///
/// Nothing stays in memory between two batches: each reads the states that it changes. So a kill, a
/// rebalance or a restore leaves nothing to repair, and no window is ever forgotten.

#include "engine/programs/aggregate/aggregator.h"
#include "engine/programs/aggregate/saved_job.h"
#include "engine/stores/new_columns.h"

namespace spool {

inline constexpr const char* kCreateState =
    "create table if not exists spool_state (target text, name text, state text not null, "
    "primary key (target, name))";

/// Borrows all arguments. All functions but prepare() and columns() need an open transaction.
class TableTotals {
 public:
  TableTotals(SinkContext& context, Database& db, const SqlTable& table)
      : context_(context), db_(db), table_(table) {}

  /// The item has the record's window and terms. Errc::kInvalid means a bad record.
  [[nodiscard]] Result<StoreItem> prepare(const RecordContext& record);
  /// Returns the columns that are known before any row.
  [[nodiscard]] std::vector<NewColumn> columns() const;
  struct Facts {
    bool has_counted;  ///< The job's positions have passed records that the totals include.
    bool is_empty;     ///< The table has no rows.
    bool is_reset;     ///< As in RecordStore.
  };
  /// Adds the items to their states, and returns the rows to write. Call it before the first record
  /// too.
  [[nodiscard]] Result<std::vector<StoreItem>> update(StoreItems items, Facts facts);
  /// Drops the states of a table without rows. Unless the job `is_rebuilt`, it keeps them and
  /// returns false if nobody has emptied the table, but no total passes --jq.
  [[nodiscard]] Result<bool> forget(bool is_rebuilt);

 private:
  [[nodiscard]] Result<void> check_primary_key() const;
  [[nodiscard]] Result<bool> continue_job(const SavedJob& saved, const SavedJob& job,
                                          bool is_reset) const;
  [[nodiscard]] Result<void> load(StoreItems items, bool loads_all, Aggregator& states);
  [[nodiscard]] Result<StoreItem> row_of(const Aggregator::Total& total) const;
  [[nodiscard]] Error misfit(std::string_view why, std::string way_on = {}) const;
  [[nodiscard]] Error foreign(std::string_view why) const;

  SinkContext& context_;
  Database& db_;
  const SqlTable& table_;
  const AggregateOptions& options_ = *context_.options.group.aggregate;
  /// It only evaluates records, and keeps none.
  Aggregator reader_{options_, Aggregator::Use::kOnce, context_.reporter()};
  std::set<std::string> checked_topics_;
  JsonResults unpacked_;
};

}  // namespace spool
