#include "engine/sinks/stores/row_run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace spool {
namespace {

/// COPY waits for the server twice, which a shorter run does not repay.
constexpr std::size_t kCopyRowsMin = 50;
/// A run is sent at this many values, while they are still in the processor's cache.
constexpr std::size_t kRunValuesMax = 25'000;
/// This is below the limits of both databases.
constexpr std::size_t kSqlParametersMax = 32'000;
/// Records with many optional fields must not fill the memory with statements.
constexpr std::size_t kRunStatementsMax = 1000;

// These are the bits of a RowRun::Shape.
constexpr char kHasValue = 1;
constexpr char kHasNull = 2;
constexpr char kHasNothing = 4;

char shape_with(char bits, const SqlValue& value) {
  return static_cast<char>(bits | (value.has_text()   ? kHasValue
                                   : value.is_given() ? kHasNull
                                                      : kHasNothing));
}
void add_to_shape(const TableRow& row, std::string& shape) {
  for (std::size_t i = 0; i < row.size(); ++i)
    shape[i] = shape_with(shape[i], row[i]);
}
bool is_ever_given(char bits) {
  return bits != kHasNothing;
}
bool is_partly_given(char bits) {
  return bits > kHasNothing;
}

}  // namespace

Result<void> RowRun::add(TableRow& row, std::size_t item, bool replaces) {
  if (replaces != replaces_) TRY(send());
  replaces_ = replaces;
  if (items_.empty()) shape_.assign(columns_.size(), 0);
  add_to_shape(row, shape_);
  if (rows_.size() == items_.size()) rows_.emplace_back();
  rows_[items_.size()].swap(row);
  items_.push_back(item);
  const std::size_t count = items_.size();
  const bool is_full = table_.takes_copy
                           ? count * columns_.size() >= kRunValuesMax && count >= 10 * kCopyRowsMin
                           : count >= db_.rows_max;
  return is_full ? send() : Result<void>();
}

Result<void> RowRun::send() {
  const std::size_t count = items_.size();
  if (count == 0) return {};
  has_sent = true;
  const bool is_long = table_.takes_copy && count >= kCopyRowsMin;
  const Part all{0, count, shape_, replaces_ && (expects_updates_ || !is_long)};
  if (is_long && may_copy(all)) {
    std::vector<std::size_t> given;
    for (std::size_t i = 0; i < columns_.size(); ++i)
      if (is_ever_given(shape_[i])) given.push_back(i);
    TRY(db_.copy(target_text(shape_), given, std::span(rows_).first(count), items_, replaces_));
  } else {
    for (std::size_t first = 0; first < count;) {
      const Part part = count == 1 ? all : next_part(first, all.upserts);
      TRY(insert(part));
      first += part.count;
    }
  }
  items_.clear();
  return {};
}

bool RowRun::may_copy(const Part& all) const {
  for (std::size_t i = 0; i < columns_.size(); ++i)
    if (is_partly_given(all.shape[i]) && columns_[i].has_default) return false;
  return !all.upserts && std::ranges::any_of(all.shape, is_ever_given);
}

RowRun::Part RowRun::next_part(std::size_t first, bool upserts) const {
  const std::size_t most =
      std::min(items_.size() - first,
               std::clamp<std::size_t>(kSqlParametersMax / columns_.size(), 1, db_.rows_max));
  Part out{first, 0, Shape(columns_.size(), 0), upserts};
  std::vector<std::size_t> hashes;
  for (const TableRow& row : std::span(rows_).subspan(first, most)) {
    if (out.count > 0 && !may_join(out, row)) break;
    if (upserts) {  // One statement cannot update a row twice.
      const std::size_t hash = key_hash(row);
      if (std::ranges::contains(hashes, hash)) break;
      hashes.push_back(hash);
    }
    add_to_shape(row, out.shape);
    ++out.count;
  }
  return out;
}

bool RowRun::may_join(const Part& part, const TableRow& row) const {
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const char bits = shape_with(part.shape[i], row[i]);
    if (!is_partly_given(bits)) continue;
    // A view's defaults, and the effect of a rule, are not known here.
    if (!table_.takes_copy) return false;
    if (part.upserts && ((bits & kHasNull) != 0 || columns_[i].has_default || table_.has_triggers))
      return false;
  }
  return std::ranges::any_of(part.shape, is_ever_given);  // DEFAULT VALUES makes only one row.
}

std::size_t RowRun::key_hash(const TableRow& row) const {
  std::size_t out = 0;
  for (std::size_t i = 0; i < columns_.size(); ++i)
    if (columns_[i].is_key) out = out * 31 + std::hash<std::string>()(row[i].text);
  return out;
}

Result<void> RowRun::insert(const Part& part) {
  const std::string& sql = statement(part);
  if (parameters_.size() < part.count * columns_.size())
    parameters_.resize(part.count * columns_.size());
  std::size_t count = 0;
  for (TableRow& row : std::span(rows_).subspan(part.first, part.count))
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      if (!is_ever_given(part.shape[i]) || (!row[i].is_given() && columns_[i].has_default))
        continue;
      parameters_[count].text.swap(row[i].text);
      parameters_[count++].kind = row[i].kind;
    }
  return db_.send(
      sql, std::span(parameters_).first(count),
      {{items_[part.first], items_[part.first + part.count - 1] + 1}, replaces_ && !part.upserts});
}

/// The result is valid until the next call.
const std::string& RowRun::statement(const Part& part) {
  bool has_defaults = false;
  statement_key_.assign({static_cast<char>(part.upserts), static_cast<char>(part.count)});
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const char bits = part.shape[i];
    statement_key_ += is_partly_given(bits) ? 'p' : is_ever_given(bits) ? '1' : '0';
    has_defaults = has_defaults || (is_partly_given(bits) && columns_[i].has_default);
  }
  if (statements_.size() >= kRunStatementsMax) statements_.clear();
  std::string& sql = statements_[statement_key_];
  // The places of DEFAULT depend on the rows.
  if (sql.empty() || has_defaults) sql = insert_text(part);
  return sql;
}

std::string RowRun::insert_text(const Part& part) const {
  if (std::ranges::none_of(part.shape, is_ever_given))
    return fmt::format("insert into {} default values", table_.name);
  std::string out =
      fmt::format("insert into {} {}values ", target_text(part.shape), db_.before_values);
  std::size_t parameters = 0;
  for (const TableRow& row : std::span(rows_).subspan(part.first, part.count)) {
    out += '(';
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      if (!is_ever_given(part.shape[i])) continue;
      if (!row[i].is_given() && columns_[i].has_default) {
        out += "default,";
      } else {
        (out += '$').append(fmt::format_int(++parameters).c_str()) += ',';
      }
    }
    out.back() = ')';
    out += ',';
  }
  out.pop_back();
  // A key that the database generates must never replace another row.
  return part.upserts ? out + conflict_text(part.shape) : out;
}

std::string RowRun::conflict_text(const Shape& shape) const {
  std::vector<std::string> keys;
  std::vector<std::string> updates;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const std::string name = sql_name(columns_[i].name);
    if (columns_[i].is_key) keys.push_back(name);
    if (columns_[i].is_key || columns_[i].is_identity || !is_ever_given(shape[i])) continue;
    updates.push_back(is_partly_given(shape[i])
                          ? fmt::format("{0} = coalesce(excluded.{0}, {1}.{0})", name, table_.name)
                          : fmt::format("{0} = excluded.{0}", name));
  }
  return fmt::format(" on conflict ({}) do {}{}", fmt::join(keys, ", "),
                     updates.empty() ? "nothing" : "update set ", fmt::join(updates, ", "));
}

/// Returns `TABLE (COLUMN, ...)`.
std::string RowRun::target_text(const Shape& shape) const {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < columns_.size(); ++i)
    if (is_ever_given(shape[i])) names.push_back(sql_name(columns_[i].name));
  return fmt::format("{} ({})", table_.name, fmt::join(names, ", "));
}

}  // namespace spool
