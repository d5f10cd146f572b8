/// The store of --to-table. A batch is one transaction, which first moves the positions. A missing
/// table is created by the first batch that has a row, so a run that is refused creates none.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/stage_mark.h"
#include "backend/store_mark.h"
#include "base/check.h"
#include "base/job_fault.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "engine/sinks/dry_run/dry_run.h"
#include "engine/sinks/stores/batch_writer.h"
#include "engine/sinks/stores/positions_table.h"
#include "engine/sinks/stores/table_input.h"
#include "engine/sinks/stores/table_totals.h"
#include "format/escapes.h"

namespace spool {
namespace {

constexpr std::size_t kTableBatchBytes = std::size_t{16} << 20;
/// In PostgreSQL, a batch ends once it writes one row so often. Each update passes the row's
/// earlier versions in its transaction, so a longer batch would take quadratic time.
constexpr std::uint16_t kRowVersionsMax = 500;
/// Writes are counted by so many hashes of their keys, which is enough for the rows of a batch.
constexpr std::size_t kRowVersionCounters = std::size_t{1} << 14;

class TableStore final : public RecordStore {
 public:
  TableStore(SinkContext& context, std::unique_ptr<Database> db)
      : context_(context), db_(std::move(db)) {
    pause_ms = options_.aggregate ? 1000 : 100;
    if (options_.aggregate) totals_.emplace(context, *db_, table_);
    has_totals = options_.aggregate && options_.aggregate->gives_totals();
    batch_bytes = usual_batch_bytes();
  }

  Result<std::vector<StorePosition>> positions() override {
    return guarded([&]() -> Result<std::vector<StorePosition>> {
      TRY(describe());
      TRY_ASSIGN(auto saved, saved_positions());
      if (!table_.has_totals) TRY(input_.start(table_, saved));
      if (table_.exists || !saved.empty()) TRY(create_own_tables());
      context_.has_keyed_target = input_.has_keys(table_);
      if (!db_->missing_file().empty()) TRY(report_missed_file());
      return saved;
    });
  }
  Result<void> notice_if_empty(bool forgets) override {
    return guarded([&]() -> Result<void> {
      TRY(db_->begin());
      TRY(db_->exclude_others());
      TRY(describe());
      TRY_ASSIGN(bool is_emptied, is_empty());
      if (is_emptied && totals_) {
        TRY_ASSIGN(is_emptied, totals_->forget(forgets));
      }
      if (is_emptied) TRY(positions_.forget(forgets));
      return commit();
    });
  }
  Result<void> take_over(const std::string& original) override {
    return guarded([&]() -> Result<void> {
      TRY(db_->begin());
      TRY(positions_.rename(original, *options_.name));
      if (totals_) TRY(totals_->take_over(original));
      return commit();
    });
  }
  std::string renamed_hint(std::string_view former) const override {
    if (!positions_.was_named(former).value_or(false)) return {};
    const auto update = [&](std::string_view own_table) {
      return fmt::format("update {} set target = {} where target = {}", own_table, sql_string(name),
                         sql_string(former));
    };
    return "if you have renamed the table, in SQL, run: " + update("spool_positions") +
           (totals_ ? "; " + update("spool_state") : "");
  }
  Result<void> check_not_recreated() override {
    return guarded([&]() -> Result<void> {
      TRY_ASSIGN(const auto facts,
                 positions_.facts_of(*options_.name, context_.subscription.topic_names()));
      if (facts.is_of_other_table) TRY(check_has_rows());
      if (!totals_) return {};
      // The saved job is checked, and reshaped totals are written, even if no record comes.
      TRY(stage({}, {}, 1));
      return commit();
    });
  }

  Result<StoreItem> prepare(const RecordContext& context, const JsonResults* results) override {
    auto item =
        totals_ && !totals_->needs_record() ? StoreItem() : input_.item_of(context, results);
    if (item && totals_) TRY(totals_->prepare(context, *item));
    if (item && !has_totals && db_->keeps_row_versions) count_versions(*item);
    return item;
  }

  Result<StagedBatch> stage(StoreItems items, PositionMoves moves,
                            std::int64_t streak_max) override {
    return guarded([&]() -> Result<StagedBatch> {
      TRY(create_own_tables());
      TRY(db_->begin());
      TRY(describe());
      TRY_ASSIGN(const auto facts,
                 positions_.facts_of(*options_.name, context_.subscription.topic_names()));
      if (facts.is_of_other_table && !items.empty()) TRY(check_has_rows());
      const RowHistory history{totals_ && !items.empty(), facts.has_other_keys};
      TRY_ASSIGN(StagedBatch staged,
                 totals_ ? stage_derived(items, moves, history, facts.has_appended, streak_max)
                         : stage_rows(items, moves, history, streak_max));
      if (!staged.is_open) abandon();
      return staged;
    });
  }
  Result<void> commit() override {
    return guarded([&]() -> Result<void> {
      CHECK(db_->in_transaction());
      TRY(db_->query("commit"));
      context_.counters().process(0, std::exchange(extra_rows_, 0));
      for (const Diagnostic& news : std::exchange(growth_, {}))
        context_.reporter().report(news);
      batch_bytes = usual_batch_bytes();
      row_versions_.clear();
      return {};
    });
  }
  void abandon() override {
    db_->rollback();
    extra_rows_ = 0;
  }

  Result<void> inspect() override {
    return guarded([&]() -> Result<void> {
      TRY(describe());
      context_.has_keyed_target = input_.has_keys(table_);
      return {};
    });
  }
  Result<std::optional<DerivedBatch>> derive(StoreItems items) override {
    if (!totals_) return std::nullopt;
    return guarded([&]() -> Result<std::optional<DerivedBatch>> {
      TRY_ASSIGN(const bool has_no_rows, looks_empty());
      TRY_ASSIGN(const auto states,
                 has_no_rows ? std::optional<SqlTable>() : db_->describe("spool_state"));
      using enum StateRows::Use;
      TRY_ASSIGN(auto derived,
                 totals_->update(items, {false, has_no_rows, false, states ? kPreview : kScratch}));
      if (derived.refusals.empty())
        context_.counters().process(0, std::ssize(derived.rows) - std::ssize(items));
      return derived;
    });
  }
  Result<void> preview(const StoreItem& item, DryRun* out) override {
    if (!table_.has_totals && !input_.has_started()) {
      TRY_ASSIGN(const auto saved, saved_positions());
      TRY(input_.start(table_, saved));
    }
    if (out == nullptr) return table_.grows || totals_ ? Result<void>() : writer_->rows.check(item);
    const auto print = [&](std::optional<std::string_view> row) {
      const auto key = item.has_key ? std::optional<std::string_view>(item.name) : std::nullopt;
      return out->print(*options_.to_table, {item.timestamp, key, row, {}});
    };
    if (item.is_tombstone) return print(std::nullopt);
    if (!has_jq()) return print(item.text);
    for (std::string_view rest = item.text; !rest.empty();)
      TRY(print(next_line(rest)));
    return {};
  }

 private:
  /// Each batch of totals reads and writes its states whole, so there should be few.
  std::size_t usual_batch_bytes() const { return kTableBatchBytes * (has_totals ? 4 : 1); }
  bool has_jq() const { return context_.options.jq || (totals_ && options_.aggregate->jq); }

  /// After an error of `work`, rolls back, and adds the statements that give a missing right.
  template <class Work>
  std::invoke_result_t<Work> guarded(Work work) {
    auto out = work();
    if (out) return out;
    // The job may wait for these, but this session may never recover, as on a standby.
    if (out.error().code == Errc::kTimeout || out.error().code == Errc::kUnreachable)
      db_->disconnect();
    db_->rollback();
    Error& error = out.error();
    if (error.code != Errc::kDenied || !error.hints.empty()) return out;
    const std::string user = db_->user();
    std::string sql =
        fmt::format("{}; grant select, insert, update, delete on {}, spool_positions to {};",
                    kCreatePositions, name.empty() ? *options_.to_table : name, user);
    if (totals_)
      sql += fmt::format(" {}; grant select, insert, update, delete on spool_state to {};",
                         kCreateState, user);
    if (!table_.sequences.empty())
      sql += fmt::format(" grant usage on sequence {} to {};", table_.sequences, user);
    error.hints = {"the user also needs USAGE on the table's schema",
                   "in SQL, as the table's owner, run: " + sql};
    if (!table_.exists) error.hints = {"the table does not exist, and this user cannot create it"};
    return out;
  }

  /// Each batch reads the columns again, so ALTER TABLE needs no restart.
  Result<void> describe() {
    const std::string& given = *options_.to_table;
    TRY_ASSIGN(auto found, db_->describe(given));
    if (!found) {
      TRY_ASSIGN(found.emplace().name, db_->name_of_new(given));
      found->grows = true;
      found->exists = false;
    }
    if (found->is_unlogged)
      return fail(Errc::kUsage,
                  fmt::format("table {} is UNLOGGED or has such a partition, so a crash would lose "
                              "its rows but keep their positions",
                              found->name),
                  {fmt::format("in SQL, run: alter table {} set logged", found->name)});
    table_ = std::move(*found);
    name = table_.name;
    table_.has_totals = has_totals;
    for (SqlColumn& column : table_.columns)
      column.is_measure = table_.has_totals && !column.is_key;
    if (!writer_ || writer_->rows.table() != table_) writer_.emplace(*db_, table_, given, has_jq());
    return {};
  }
  /// It creates nothing.
  Result<std::vector<StorePosition>> saved_positions() {
    if (!has_own_tables_) {
      TRY_ASSIGN(const auto found, db_->describe("spool_positions"));
      if (!found) return {};
    }
    return positions_.read();
  }
  /// Names the missing SQLite file to a job that has run before, which StoreStarts then refuses.
  Result<void> report_missed_file() {
    for (const ConsumedPartition& p : context_.subscription.partitions()) {
      if (p.state != ConsumedPartition::State::kAssigned) continue;
      TRY_ASSIGN(const std::string metadata, context_.subscription.committed_metadata(p));
      if (metadata_value(metadata, kStoreWord).empty()) continue;
      context_.reporter().warning(
          fmt::format("the SQLite file '{}' does not exist", db_->missing_file()),
          {"check --db, and the folder in which the job runs"});
      break;
    }
    return {};
  }
  Result<void> create_own_tables() {
    if (has_own_tables_) return {};
    const std::string file = db_->missing_file();
    TRY(create_own_table(*db_, "spool_positions", kCreatePositions));
    if (!file.empty()) context_.reporter().event(fmt::format("created the SQLite file '{}'", file));
    if (totals_) TRY(create_own_table(*db_, "spool_state", kCreateState));
    has_own_tables_ = true;
    return {};
  }
  Result<bool> is_empty() { return table_.hides_rows ? false : looks_empty(); }
  Result<bool> looks_empty() {
    if (!table_.exists) return true;
    TRY_ASSIGN(const auto rows, db_->query(fmt::format("select 1 from {} limit 1", name)));
    return rows.empty();
  }

  /// Ends the batch with this item, if it has written one of the item's rows too often.
  void count_versions(const StoreItem& item) {
    const auto count = [this](std::size_t key_hash) {
      row_versions_.resize(kRowVersionCounters);
      if (++row_versions_[key_hash % kRowVersionCounters] >= kRowVersionsMax) batch_bytes = 1;
    };
    RowReader& reader = writer_->rows.reader();
    if (table_.exists ? reader.takes_record_key() : item.is_captured || input_.has_keys(table_)) {
      count(std::hash<std::string>()(item.name));
    } else if (!reader.keys().empty()) {
      for (std::string_view rest = item.text; const auto hash = reader.take_key_hash(rest);)
        count(*hash);
    }
  }

  /// Gives a table that grows the columns of the items. A new one is like its input: it has a row
  /// for each key of a compacted topic or a captured table, and otherwise for each record.
  Result<void> grow(StoreItems items) {
    growth_ = {};
    if (!table_.grows || items.empty()) return {};
    std::vector<NewColumn> known = has_totals ? totals_->columns() : std::vector<NewColumn>();
    if (!has_totals && !table_.exists && input_.has_keys(table_, items))
      known.push_back(kRecordKeyColumn);
    if (missing_columns(*db_, table_, known, items).empty()) return {};
    // Another worker may be about to add the same.
    TRY(db_->exclude_others());
    TRY(describe());
    const auto columns =
        table_.grows ? missing_columns(*db_, table_, known, items) : decltype(known)();
    if (columns.empty()) return {};
    TRY(add_columns(*db_, table_, columns));
    note_growth(columns, items.front()->is_captured);
    return describe();
  }
  void note_growth(const std::vector<NewColumn>& columns, bool is_captured) {
    std::vector<std::string> names;
    std::vector<std::string> texts;
    std::vector<std::string> types;
    for (const NewColumn& column : columns) {
      names.push_back(in_quotes(column.name));
      if (!column.begins_with_decimal_text) continue;
      texts.push_back(names.back());
      types.push_back(column.name + ":number");
    }
    growth_.push_back(
        {table_.exists ? Level::kEvent : Level::kRoutine,
         fmt::format("{} table {}: {}", table_.exists ? "added columns to" : "created", name,
                     fmt::join(names, ", "))});
    // The strings of a captured table were text there too.
    if (texts.empty() || is_captured) return;
    growth_.push_back(
        {Level::kEvent,
         fmt::format("table {} holds the numbers of {} as text, because they are strings", name,
                     fmt::join(texts, ", ")),
         {"to load numbers from CSV, give produce --columns " +
          shell_word(fmt::to_string(fmt::join(types, ",")))}});
  }

  Result<StagedBatch> stage_rows(StoreItems rows, PositionMoves moves, RowHistory history,
                                 std::int64_t streak_max) {
    TRY(grow(rows));
    TRY(positions_.move(moves));
    writer_->rows.history = history;
    TRY_ASSIGN(StagedBatch staged, writer_->write(rows, streak_max));
    if (staged.is_open)
      TRY(positions_.remember(moves, has_totals ? history : writer_->rows.history));
    return staged;
  }
  /// Stages the rows that a job with a state makes of the items.
  Result<StagedBatch> stage_derived(StoreItems items, PositionMoves moves, RowHistory history,
                                    bool has_counted, std::int64_t streak_max) {
    // A first total never replaces a row, so one that row security hides comes to no harm.
    TRY_ASSIGN(const bool has_no_rows, looks_empty());
    TRY_ASSIGN(auto derived, totals_->update(items, {has_counted, has_no_rows, is_reset}));
    if (!derived.refusals.empty()) return StagedBatch{std::move(derived.refusals), false};
    std::vector<const StoreItem*> rows;
    for (const StoreItem& row : derived.rows)
      rows.push_back(&row);
    TRY_ASSIGN(StagedBatch staged, stage_rows(rows, moves, history, has_totals ? 1 : streak_max));
    for (auto& [index, why] : staged.refusals) {
      // A total that the table refuses is not the fault of one record, so it stops the job.
      if (has_totals)
        return fail(
            job_fault(fmt::format("the total {}: {}", rows[index]->name, why.context),
                      {"change the table, or leave out this total's records with --where"}));
      // The state must not include a bad record, or its corrected copy would be a duplicate.
      index = derived.sources[index];
      staged.is_open = false;
    }
    extra_rows_ = std::ssize(rows) - std::ssize(items);
    return staged;
  }

  /// A restored dump has another id too, but it has its rows.
  Result<void> check_has_rows() {
    TRY_ASSIGN(const bool has_no_rows, is_empty());
    if (!has_no_rows) return {};
    const std::string& group = *options_.name;
    const std::string text =
        fmt::format("table {} was {} the records that group '{}' has stored", name,
                    table_.exists ? "recreated, so it lacks" : "dropped, with", group);
    if (table_.exists)
      return fail(Errc::kExists, text,
                  {accept_hint("to go on without them", group), rebuild_hint(group)});
    return fail(
        Errc::kNotFound, text,
        {has_totals ? accept_hint("to write it again from the saved totals", group) : "",
         "to load again those that the input still has, run: " +
             spool_command(fmt::format("reset-offsets -g {} --all-topics --to-earliest --execute",
                                       shell_word(group)))});
  }

  SinkContext& context_;
  const JobOptions& options_ = context_.options.group;
  const std::unique_ptr<Database> db_;
  SqlTable table_;
  PositionsTable positions_{*db_, table_};
  TableInput input_{context_};
  std::optional<BatchWriter> writer_;
  std::optional<TableTotals> totals_;
  std::vector<Diagnostic> growth_;  ///< It is reported once the open transaction has committed.
  /// The runner counts one result for each item. The open batch has so many more rows, or fewer.
  std::int64_t extra_rows_ = 0;
  std::vector<std::uint16_t> row_versions_;  ///< See count_versions().
  bool has_own_tables_ = false;
};

}  // namespace

Result<std::unique_ptr<RecordStore>> open_table_store(SinkContext& context) {
  TRY_ASSIGN(auto db, open_database(context.options.group.database));
  return std::make_unique<TableStore>(context, std::move(db));
}

}  // namespace spool
