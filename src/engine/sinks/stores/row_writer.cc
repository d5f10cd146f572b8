#include "engine/sinks/stores/row_writer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "engine/sinks/stores/table_input.h"
#include "format/escapes.h"

namespace spool {

RowWriter::RowWriter(Database& db, SqlTable table, const std::string& name, bool has_jq)
    : db_(db), table_(std::move(table)), reader_(db, table_, name, has_jq) {
  for (std::size_t i = 0; i < table_.columns.size(); ++i)
    if (table_.columns[i].is_needed) needed_.push_back(i);
}

Result<void> RowWriter::apply(StoreItems items, ItemRange range, Method method) {
  const RowHistory before = history;
  run_.has_sent = has_upserts_ = false;
  auto done = apply_all(items, range, method);
  if (done) return {};
  history = before;
  if (!history.has_other_keys) other_key_.clear();
  run_.clear();
  if (done.error().code == Errc::kExists) run_.expect_updates();
  return done;
}

Result<void> RowWriter::apply_all(StoreItems items, ItemRange range, Method method) {
  std::optional<bool> ignores_foreign_keys;  // A rollback may have changed the setting.
  for (std::size_t i = range.first; i < range.end; ++i) {
    const StoreItem& item = *items[i];
    // The topics of captured tables have no common order, so a cascade could delete wanted rows.
    has_met_captured_ = has_met_captured_ || (item.is_captured && table_.has_foreign_keys);
    if (has_met_captured_ && ignores_foreign_keys != item.is_captured) {
      TRY(end_run());
      TRY(db_.ignore_foreign_keys(item.is_captured));
      ignores_foreign_keys = item.is_captured;
    }
    db_.blamed = {i, i + 1};  // The database corrects this if the error is its own.
    if (item.is_tombstone) {
      TRY(read_tombstone(item));
      TRY(delete_row(i));
    } else {
      TRY(read_rows(item, [&] { return add_row(i, item, method); }));
    }
  }
  TRY(run_.send());
  return db_.check_deferred();
}

Result<void> RowWriter::check(const StoreItem& item) {
  return item.is_tombstone ? read_tombstone(item) : read_rows(item, [] { return Result<void>(); });
}

/// Calls `take` with each row of the item in `row_`.
template <class Take>
Result<void> RowWriter::read_rows(const StoreItem& item, Take take) {
  const bool compares = item.has_key && !history.has_other_keys;
  const bool has_key = compares && reader_.read_key(item.name, key_);
  std::string_view rest = item.text;
  do {
    const ItemRange blamed = db_.blamed;
    TRY(reader_.read_row(item, rest, row_));
    TRY(check_primary_key(item));
    if (compares && !history.has_other_keys && !(has_key && reader_.is_row_of_key(row_, key_))) {
      history.has_other_keys = true;
      other_key_ = fmt::format(": the key {} wrote the row {}", in_quotes(item.name),
                               reader_.primary_key_text(&row_));
    }
    TRY(take());
    db_.blamed = blamed;
  } while (!rest.empty());
  return {};
}

/// Fails if `row_` lacks a part of the primary key, unless the database may generate that.
Result<void> RowWriter::check_primary_key(const StoreItem& item) const {
  for (const std::size_t i : reader_.keys()) {
    const SqlColumn& column = table_.columns[i];
    if (row_[i].has_text() || column.is_generated) continue;
    // In PostgreSQL, a trigger may still fill a key that has no default.
    if (row_[i].is_given() || column.is_required || (column.is_needed && item.is_version))
      return fail(Errc::kInvalid,
                  fmt::format("the primary key {} is null or missing", in_quotes(column.name)),
                  {item.has_key ? record_key_hint(table_) : ""});
    if (item.is_version) return fail(piled_versions_error(table_));
  }
  if (item.is_version && reader_.keys().empty()) return fail(piled_versions_error(table_));
  return {};
}

/// Sets `key_`.
Result<void> RowWriter::read_tombstone(const StoreItem& item) {
  if (!history.has_other_keys && reader_.read_key(item.name, key_)) return {};
  std::string why = "from a table without a primary key";
  if (!reader_.keys().empty())
    why = fmt::format("by the primary key {}, because {}", reader_.primary_key_text(),
                      history.has_other_keys ? "earlier records had other keys" + other_key_
                                             : "the key does not fit it");
  return fail(
      Errc::kInvalid,
      fmt::format("the tombstone with the key {} cannot delete {}", in_quotes(item.name), why),
      {"to leave tombstones out, add --where '$value != null'"});
}

/// Writes `row_`, or adds it to the run.
Result<void> RowWriter::add_row(std::size_t index, const StoreItem& item, Method method) {
  const auto is_given = [this](std::size_t i) { return row_[i].is_given(); };
  const bool replaces =
      !item.is_new && !reader_.keys().empty() && std::ranges::all_of(reader_.keys(), is_given);
  if (!replaces) history.has_appended = true;
  if (replaces && method == Method::kSteps) return update_or_insert(index);
  // An upsert would fail on NOT NULL before it finds the row.
  if (replaces && !std::ranges::all_of(needed_, is_given)) {
    TRY_ASSIGN(const bool found, update_row(index));
    if (found) return {};
  }
  has_upserts_ = has_upserts_ || replaces;
  return run_.add(row_, index, replaces);
}

Result<void> RowWriter::update_or_insert(std::size_t index) {
  TRY_ASSIGN(bool found, update_row(index));
  if (found) return {};
  TRY(db_.send("savepoint spool_row"));
  TableRow copy = row_;
  auto inserted = run_.add(copy, index, false);
  if (inserted) inserted = run_.send();
  if (const auto answered = db_.sync(); inserted && !answered) inserted = fail(answered.error());
  if (!inserted) {
    if (inserted.error().code != Errc::kInvalid || !db_.in_transaction()) return inserted;
    // Another session may have inserted the row since the UPDATE.
    run_.clear();
    TRY(db_.send("rollback to savepoint spool_row"));
    TRY_ASSIGN(found, update_row(index));
    if (!found) return inserted;
  }
  return db_.send("release savepoint spool_row");
}

/// Returns false if the table has no row with the primary key of `row_`.
Result<bool> RowWriter::update_row(std::size_t index) {
  TRY(end_run());
  std::vector<SqlValue> values;
  std::vector<std::string> changes;
  for (std::size_t i = 0; i < row_.size(); ++i) {
    const SqlColumn& column = table_.columns[i];
    if (!row_[i].is_given() || column.is_key || column.is_identity) continue;
    values.push_back(row_[i]);
    changes.push_back(fmt::format("{} = ${}", sql_name(column.name), values.size()));
  }
  const std::string test = key_test(row_, values);
  TRY(db_.send(changes.empty() ? fmt::format("select 1 from {} where {}", table_.name, test)
                               : fmt::format("update {} set {} where {} returning 1", table_.name,
                                             fmt::join(changes, ", "), test),
               values, {{index, index + 1}}));
  TRY_ASSIGN(const auto rows, db_.sync());
  return !rows.empty();
}

Result<void> RowWriter::delete_row(std::size_t index) {
  TRY(end_run());
  std::vector<SqlValue> values;
  const std::string row = fmt::format("from {} where {}", table_.name, key_test(key_, values));
  TRY(db_.send("delete " + row, values, {{index, index + 1}}));
  if (!table_.hides_rows) return {};
  // A policy makes a DELETE pass over a row in silence.
  TRY_ASSIGN(const auto left, db_.query("select 1 " + row, values));
  if (left.empty()) return {};
  return fail(Errc::kDenied,
              fmt::format("row security keeps this user from deleting a row of {}", table_.name),
              {"give the user a policy for DELETE, as the table's owner"});
}

std::string RowWriter::key_test(const TableRow& row, std::vector<SqlValue>& values) const {
  std::vector<std::string> tests;
  for (const std::size_t i : reader_.keys()) {
    values.push_back(row[i]);
    tests.push_back(fmt::format("{} = ${}", sql_name(table_.columns[i].name), values.size()));
  }
  return fmt::to_string(fmt::join(tests, " and "));
}

Result<void> RowWriter::end_run() {
  run_.has_sent = true;
  return run_.send();
}

}  // namespace spool
