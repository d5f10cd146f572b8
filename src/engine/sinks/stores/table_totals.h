#pragma once
/// Turns a batch of records into the rows that a job with a state writes to its table: the changed
/// totals, or with --unique or $state the results of each record. The states are in the same
/// database, and change in the transaction that has the rows and the positions.
///
/// Nothing stays in memory between two batches: each reads the states that it changes. So a kill, a
/// rebalance or a restore leaves nothing to repair, and no window is ever forgotten.

#include "engine/sinks/stores/new_columns.h"
#include "engine/sinks/stores/state_rows.h"
#include "engine/stages/totals/saved_job.h"

namespace spool {

/// Borrows all arguments.
class TableTotals {
 public:
  TableTotals(SinkContext& context, Database& db, const SqlTable& table)
      : context_(context), table_(table), rows_(db, table, options_.keys.size() > 1) {}

  /// Returns whether prepare() needs the item that the record would be without a state.
  [[nodiscard]] bool needs_record() const { return !options_.has_measures(); }
  /// Adds the record's window and terms to `item`. Errc::kInvalid means a bad record.
  [[nodiscard]] Result<void> prepare(const RecordContext& record, StoreItem& item);
  /// Returns the columns of totals that are known before their rows.
  [[nodiscard]] std::vector<NewColumn> columns() const;
  struct Facts {
    bool has_counted;  ///< The job's positions have passed records that the states include.
    bool is_empty;     ///< The table has no rows.
    bool is_reset;     ///< As in RecordStore.
    StateRows::Use use = StateRows::Use::kStore;
  };
  /// Adds the items to their states, and returns the rows to write. Call it before the first record
  /// too. To store, it needs an open transaction.
  [[nodiscard]] Result<DerivedBatch> update(StoreItems items, Facts facts);
  /// Drops the states of a table without rows. Unless the job `is_rebuilt`, it keeps them and
  /// returns false if nobody has emptied the table, but no total passes --jq.
  [[nodiscard]] Result<bool> forget(bool is_rebuilt);
  /// Makes this job the owner of the states, if they belong to the group `original`.
  [[nodiscard]] Result<void> take_over(const std::string& original);

 private:
  [[nodiscard]] Result<void> check_primary_key() const;
  [[nodiscard]] Result<void> check_window_type() const;
  [[nodiscard]] Result<std::optional<SavedJob>> read_job(Facts facts);
  [[nodiscard]] Result<bool> continue_job(const SavedJob& saved, const SavedJob& job,
                                          bool is_reset) const;
  [[nodiscard]] Result<void> ask_for_states(const StoreItem& item);
  [[nodiscard]] Result<void> add(const StoreItem& item, Aggregator& states, DerivedBatch& out);
  [[nodiscard]] Result<StoreItem> row_of(const Aggregator::Total& total) const;
  [[nodiscard]] const std::string& group() const;
  [[nodiscard]] Error misfit(std::string_view why, std::string way_on = {}) const;
  [[nodiscard]] Error foreign(std::string_view why) const;

  SinkContext& context_;
  const SqlTable& table_;
  const AggregateOptions& options_ = *context_.options.group.aggregate;
  StateRows rows_;
  /// It only reads records, and keeps none.
  Aggregator reader_{options_, Aggregator::Use::kOnce, context_.reporter()};
  std::set<std::string> checked_topics_;
  std::vector<Measures::Type> types_;  ///< The last batch has found these, one for each measure.
  JsonResults scratch_;
};

}  // namespace spool
