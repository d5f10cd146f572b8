#include "engine/sinks/stores/positions_table.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "engine/sources/topics/offsets_file.h"

namespace spool {
namespace {

/// Splits the column `witness` into the witness of the log, and the id of the table.
std::pair<std::string, std::string> split_witness(const std::string& text) {
  const std::size_t colon = text.find(':', text.find(':') + 1);
  return {text.substr(0, colon), colon == text.npos ? "" : text.substr(colon + 1)};
}

enum class TableIdentity : std::uint8_t { kUnknown, kSame, kOther };

/// PostgreSQL gives each table an OID. In SQLite, the id is `r` and the table's row in the schema,
/// which the newest table gets again if it is recreated. So this adds what ALTER TABLE cannot
/// change: the size of the primary key, and whether spool has created the table.
std::string saved_table_id(const SqlTable& table) {
  if (!table.id.starts_with('r')) return table.id;
  return fmt::format("{}.{}{}", table.id,
                     std::ranges::count(table.columns, true, &SqlColumn::is_key),
                     table.grows ? "g" : "");
}

TableIdentity compare_table_ids(std::string_view saved, const SqlTable& table) {
  if (saved.empty()) return TableIdentity::kUnknown;
  if (!table.exists) return TableIdentity::kOther;
  if (!table.id.starts_with('r'))
    return saved == table.id ? TableIdentity::kSame : TableIdentity::kOther;
  const std::string id = saved_table_id(table);
  std::string_view present = id;
  std::int64_t old_row = 0;
  std::int64_t row = 0;
  // spool 0.12 saved the version of SQLite's schema, which proves nothing.
  if (!saved.starts_with('r') || !number(take_field(saved, '.').substr(1), old_row) ||
      !number(take_field(present, '.').substr(1), row))
    return TableIdentity::kUnknown;
  // ALTER TABLE keeps the row and VACUUM may lower it, so only a higher one proves a new table.
  return row > old_row || saved != present ? TableIdentity::kOther : TableIdentity::kSame;
}

}  // namespace

Result<std::vector<StorePosition>> PositionsTable::read() {
  TRY_ASSIGN(const auto rows,
             db_.query("select topic, part, next, job, topic_id, witness, appended "
                       "from spool_positions where target = $1",
                       {{target_.name}}));
  std::vector<StorePosition> out;
  for (const auto& row : rows) {
    const auto at = parse_offset_line(fmt::format("{} {} {}", row[0], row[1], row[2]));
    if (!at) return fail(Errc::kCorrupt, "the table spool_positions has a damaged row");
    out.push_back(
        {row[3], at->first, at->second, row[4], split_witness(row[5]).first, row[6] != "0"});
  }
  return out;
}

Result<PositionsTable::JobFacts> PositionsTable::facts_of(const std::string& job,
                                                          std::span<const std::string> topics) {
  TRY_ASSIGN(const auto rows, db_.query("select other_keys, witness, next, appended, topic "
                                        "from spool_positions where job = $1 and target = $2",
                                        {{job}, {target_.name}}));
  JobFacts out;
  bool knows_table = false;
  for (const auto& row : rows) {
    const TableIdentity identity = compare_table_ids(split_witness(row[1]).second, target_);
    out.has_other_keys = out.has_other_keys || row[0] != "0";
    out.has_appended = out.has_appended || row[3] != "0";
    if (!std::ranges::contains(topics, row[4])) continue;
    if (identity == TableIdentity::kOther && row[2] != "0") out.is_of_other_table = true;
    if (identity == TableIdentity::kSame) knows_table = true;
  }
  // An idle partition keeps an old id for long.
  if (knows_table) out.is_of_other_table = false;
  return out;
}

Result<void> PositionsTable::move(PositionMoves moves) {
  for (const auto& [from, to] : moves) {
    std::vector<SqlValue> values{{fmt::to_string(to.next.value())},
                                 {to.topic_id},
                                 {to.witness + ':' + saved_table_id(target_)},
                                 {to.job},
                                 {target_.name},
                                 {to.at.topic},
                                 {fmt::to_string(to.at.partition.value())}};
    if (from) values.push_back({fmt::to_string(from->value())});
    TRY(db_.send(from ? "update spool_positions set next = $1, topic_id = $2, witness = $3 where "
                        "job = $4 and target = $5 and topic = $6 and part = $7 and next = $8 "
                        "returning 1"
                      : "insert into spool_positions (next, topic_id, witness, job, target, "
                        "topic, part) values ($1, $2, $3, $4, $5, $6, $7) "
                        "on conflict do nothing returning 1",
                 values));
  }
  TRY_ASSIGN(const auto moved, db_.sync());
  if (moved.size() == moves.size()) return {};
  return fail(Errc::kConflict, "--to-table: another run has moved the position");
}

Result<void> PositionsTable::remember(PositionMoves moves, RowHistory history) {
  if (!history.has_appended && !history.has_other_keys) return {};
  const std::string sql = fmt::format(
      "update spool_positions set appended = appended | {:d}, other_keys = other_keys | {:d} "
      "where job = $1 and target = $2 and topic = $3 and part = $4",
      history.has_appended, history.has_other_keys);
  for (const auto& [from, to] : moves) {
    const std::vector<SqlValue> values{
        {to.job}, {target_.name}, {to.at.topic}, {fmt::to_string(to.at.partition.value())}};
    TRY(db_.send(sql, values));
  }
  TRY(db_.sync());
  return {};
}

Result<bool> PositionsTable::was_named(std::string_view former) const {
  if (!target_.exists) return false;
  TRY_ASSIGN(const auto rows, db_.query("select witness from spool_positions where target = $1",
                                        {{std::string(former)}}));
  return std::ranges::any_of(rows, [&](const auto& row) {
    return split_witness(row[0]).second == saved_table_id(target_);
  });
}

Result<void> PositionsTable::rename(const std::string& from, const std::string& to) {
  TRY(db_.query("update spool_positions set job = $1 where job = $2 and target = $3",
                {{to}, {from}, {target_.name}}));
  return {};
}

Result<void> PositionsTable::forget(bool positions) {
  TRY(db_.query(positions
                    ? "delete from spool_positions where target = $1"
                    : "update spool_positions set appended = 0, other_keys = 0 where target = $1",
                {{target_.name}}));
  return {};
}

}  // namespace spool
