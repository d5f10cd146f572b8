#include "engine/stores/row_writer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "format/escapes.h"

namespace spool {
namespace {

/// COPY waits for the server twice, which a shorter run does not repay.
constexpr std::size_t kCopyRowsMin = 50;
/// A run is sent at this many values, while they are still in the processor's cache.
constexpr std::size_t kRunValuesMax = 50'000;
/// This is below the limits of both databases.
constexpr std::size_t kSqlParametersMax = 32'000;

}  // namespace

RowWriter::RowWriter(Database& db, const SqlTable& table, const std::string& name, bool has_jq,
                     Reporter reporter)
    : db_(db),
      table_(table.name),
      takes_copy_(table.takes_copy),
      reporter_(std::move(reporter)),
      reader_(name, table, has_jq) {}

bool RowWriter::fits(const SqlTable& table) const {
  return table.name == table_ && table.takes_copy == takes_copy_ &&
         table.grows == reader_.grows() && table.columns == reader_.columns();
}

Result<void> RowWriter::apply(StoreItems items, ItemRange range) {
  const RowHistory before = history;
  has_sent_ = has_copied_keys_ = false;
  auto done = apply_all(items, range);
  if (done) return {};
  history = before;
  if (!history.has_other_keys) other_key_.clear();
  run_.items.clear();
  if (done.error().code == Errc::kExists && has_copied_keys_) {
    expects_updates_ = true;
  } else if (done.error().code == Errc::kExists) {
    warn_of_unordered_update();
  }
  return done;
}

Result<void> RowWriter::apply_all(StoreItems items, ItemRange range) {
  for (std::size_t i = range.first; i < range.end; ++i) {
    const StoreItem& item = *items[i];
    db_.blamed = {i, i + 1};  // The database corrects this if the error is its own.
    if (item.is_tombstone) {
      TRY(read_tombstone(item));
      TRY(delete_row(i));
    } else {
      TRY(read_rows(item, [&] { return add_row(i, item); }));
    }
  }
  TRY(send_run());
  return db_.check_deferred();
}

Result<void> RowWriter::check(const StoreItem& item) {
  return item.is_tombstone ? read_tombstone(item) : read_rows(item, [] { return Result<void>(); });
}

/// Calls `take` with each row of the item in `row_`.
template <class Take>
Result<void> RowWriter::read_rows(const StoreItem& item, Take take) {
  const std::vector<SqlColumn>& columns = reader_.columns();
  const bool compares = item.has_key && !history.has_other_keys;
  const bool has_key = compares && reader_.read_key(item.name, key_);
  std::string_view rest = item.text;
  do {
    const ItemRange blamed = db_.blamed;
    TRY(reader_.read_row(rest, row_));
    if (reader_.takes_record_key() && !rest.empty())
      return fail(Errc::kInvalid, "the record has several rows, but its key stores only one");
    if (reader_.takes_record_key() && item.has_key) reader_.set_record_key(item.name, row_);
    for (std::size_t i = 0; !item.json_nulls.empty() && i < columns.size(); ++i)
      if (row_.values[i].kind == SqlValue::Kind::kNull &&
          std::ranges::contains(item.json_nulls, columns[i].name))
        row_.values[i] = {"null"};
    for (std::size_t i = 0; i < columns.size(); ++i)
      if (columns[i].is_key &&
          (row_.has(i) ? row_.values[i].kind == SqlValue::Kind::kNull : columns[i].is_required))
        return fail(Errc::kInvalid, fmt::format("the primary key {} is null or missing",
                                                in_quotes(columns[i].name)));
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

/// Sets `key_`.
Result<void> RowWriter::read_tombstone(const StoreItem& item) {
  if (!history.has_other_keys && reader_.read_key(item.name, key_)) return {};
  std::string why = "from a table without a primary key";
  if (reader_.has_primary_key())
    why = fmt::format("by the primary key {}, because {}", reader_.primary_key_text(),
                      history.has_other_keys ? "earlier records had other keys" + other_key_
                                             : "the key does not fit it");
  return fail(
      Errc::kInvalid,
      fmt::format("the tombstone with the key {} cannot delete {}", in_quotes(item.name), why),
      {"to leave tombstones out, add --where '$value != null'"});
}

/// Adds `row_` to the run.
Result<void> RowWriter::add_row(std::size_t index, const StoreItem& item) {
  const std::vector<SqlColumn>& columns = reader_.columns();
  bool has_key = reader_.has_primary_key() && !item.is_new;
  bool is_partial = false;
  bool changes_row = false;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    has_key = has_key && (row_.has(i) || !columns[i].is_key);
    is_partial = is_partial || (!row_.has(i) && columns[i].is_needed);
    changes_row = changes_row || (row_.has(i) && !columns[i].is_key);
  }
  const bool watches = item.is_unordered && changes_row && !has_warned_of_order_;
  const Method method = !has_key ? Method::kAppend : watches ? Method::kWatch : Method::kUpsert;
  if (!has_key) history.has_appended = true;
  // An upsert would fail on NOT NULL before it finds the row.
  if (has_key && is_partial) {
    TRY_ASSIGN(const bool found, update_row(index));
    if (found && watches) warn_of_unordered_update();
    if (found) return {};
  }
  if (row_.shape != run_.shape || method != run_.method) {
    TRY(send_run());
    run_.shape = row_.shape;
    run_.method = method;
    run_.width = static_cast<std::size_t>(std::ranges::count(row_.shape, '1'));
    run_.statements.clear();
  }
  std::size_t at = run_.items.size() * run_.width;
  if (run_.values.size() < at + run_.width) run_.values.resize(at + run_.width);
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (!row_.has(i)) continue;
    run_.values[at].text.swap(row_.values[i].text);
    run_.values[at++].kind = row_.values[i].kind;
  }
  run_.items.push_back(index);
  const bool is_full = takes_copy_ ? at >= kRunValuesMax : run_.items.size() >= db_.rows_max;
  return is_full ? send_run() : Result<void>();
}

std::vector<std::string> RowWriter::equations(const TableRow& row, bool of_key,
                                              std::vector<SqlValue>& values) const {
  const std::vector<SqlColumn>& columns = reader_.columns();
  std::vector<std::string> out;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (!row.has(i) || columns[i].is_key != of_key) continue;
    values.push_back(row.values[i]);
    out.push_back(fmt::format("{} = ${}", sql_name(columns[i].name), values.size()));
  }
  return out;
}

/// Returns false if the table has no row with the primary key of `row_`.
Result<bool> RowWriter::update_row(std::size_t index) {
  TRY(send_run());
  std::vector<SqlValue> values;
  const auto changes = equations(row_, false, values);
  const auto tests = equations(row_, true, values);
  const std::string where = fmt::format("where {}", fmt::join(tests, " and "));
  has_sent_ = true;
  TRY(db_.send(changes.empty() ? fmt::format("select 1 from {} {}", table_, where)
                               : fmt::format("update {} set {} {} returning 1", table_,
                                             fmt::join(changes, ", "), where),
               values, {{index, index + 1}}));
  TRY_ASSIGN(const auto rows, db_.sync());
  return !rows.empty();
}

Result<void> RowWriter::delete_row(std::size_t index) {
  TRY(send_run());
  std::vector<SqlValue> values;
  const auto tests = equations(key_, true, values);
  has_sent_ = true;
  return db_.send(fmt::format("delete from {} where {}", table_, fmt::join(tests, " and ")), values,
                  {{index, index + 1}});
}

Result<void> RowWriter::send_run() {
  const std::size_t count = run_.items.size();
  const std::size_t width = run_.width;
  if (count == 0) return {};
  has_sent_ = true;
  const std::span<const SqlValue> values(run_.values.data(), count * width);
  const bool has_keys = run_.method != Method::kAppend;
  if (takes_copy_ && count >= kCopyRowsMin && !(has_keys && expects_updates_)) {
    has_copied_keys_ = has_copied_keys_ || has_keys;
    TRY(db_.copy(run_target(), values, run_.items, has_keys));
  } else {
    const std::size_t most = std::clamp<std::size_t>(kSqlParametersMax / width, 1, db_.rows_max);
    for (std::size_t first = 0, rows = 0; first < count; first += rows) {
      rows = std::min(most, count - first);
      if (has_keys && rows > 1) rows = rows_with_distinct_keys(first, rows);
      TRY(db_.send(insert_statement(rows), values.subspan(first * width, rows * width),
                   {{run_.items[first], run_.items[first + rows - 1] + 1},
                    run_.method == Method::kWatch ? rows : 0}));
    }
  }
  run_.items.clear();
  return {};
}

/// Returns how many rows of the run, from `first` on, fit one INSERT, which cannot update a row
/// twice.
std::size_t RowWriter::rows_with_distinct_keys(std::size_t first, std::size_t most) const {
  const std::vector<SqlColumn>& columns = reader_.columns();
  std::vector<std::size_t> hashes;
  for (const SqlValue* value = &run_.values[first * run_.width]; hashes.size() < most;) {
    std::size_t hash = 0;
    for (std::size_t i = 0; i < columns.size(); ++i) {
      if (run_.shape[i] == '0') continue;
      if (columns[i].is_key) hash = hash * 31 + std::hash<std::string>()(value->text);
      ++value;
    }
    if (std::ranges::count(hashes, hash) > 0) break;
    hashes.push_back(hash);
  }
  return hashes.size();
}

std::string RowWriter::run_target() const {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < run_.shape.size(); ++i)
    if (run_.shape[i] == '1') names.push_back(sql_name(reader_.columns()[i].name));
  return fmt::format("{} ({})", table_, fmt::join(names, ", "));
}

const std::string& RowWriter::insert_statement(std::size_t rows) {
  std::string& sql = run_.statements[rows];
  if (!sql.empty()) return sql;
  sql = fmt::format("insert into {} {}values (", run_target(), db_.before_values);
  for (std::size_t i = 0; i < rows * run_.width; ++i)
    sql += fmt::format("{}${}", i == 0 ? "" : i % run_.width == 0 ? "), (" : ", ", i + 1);
  sql += ')';
  // A key that the database generates must never replace another row.
  if (run_.method == Method::kAppend) return sql;
  std::vector<std::string> keys;
  std::vector<std::string> updates;
  for (std::size_t i = 0; i < run_.shape.size(); ++i) {
    const SqlColumn& column = reader_.columns()[i];
    if (column.is_key) keys.push_back(sql_name(column.name));
    if (!column.is_key && run_.shape[i] == '1' && run_.method == Method::kUpsert)
      updates.push_back(fmt::format("{0} = excluded.{0}", sql_name(column.name)));
  }
  return sql += fmt::format(" on conflict ({}) do {}{}", fmt::join(keys, ", "),
                            updates.empty() ? "nothing" : "update set ", fmt::join(updates, ", "));
}

void RowWriter::warn_of_unordered_update() {
  has_warned_of_order_ = true;
  reporter_.warning(
      fmt::format("records without keys update rows of {} from several partitions, so an older "
                  "record may overwrite a newer one",
                  table_),
      {fmt::format("key the records by the primary key {}, as with produce --key-from",
                   reader_.primary_key_text())});
}

}  // namespace spool
