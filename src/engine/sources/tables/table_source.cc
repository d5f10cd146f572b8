#include "engine/sources/tables/table_source.h"

#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include "base/text_file.h"
#include "base/uuid.h"
#include "engine/sources/tables/session_settings.h"

namespace spool {
namespace {

/// A domain has the output function of its base type.
constexpr const char* kTypeQuery = R"sql(
  select e.typoutput::text, e.oid <> t.oid
  from pg_type t left join pg_type base on base.oid = t.typbasetype
    join pg_type e on e.oid = case when t.typoutput::text = 'array_out'
      then coalesce(base.typelem, t.typelem) else t.oid end
  where t.oid = $1 and e.typdelim = ',')sql";

/// The key is what PostgreSQL logs of a deleted row. Renaming a label of an enum changes rows.
constexpr const char* kColumnsQuery = R"sql(
  select attname, atttypid, attgenerated <> '', coalesce(attnum = any((
      select (indkey::int2[])[0:indnkeyatts - 1] from pg_index
      where indrelid = attrelid and (indisreplident or indisprimary)
      order by indisreplident desc limit 1)::int2[]), false),
    attnum, atttypmod, (select string_agg(enumlabel, ',' order by e.oid) from pg_enum e
      where enumtypid in (t.oid, t.typelem, t.typbasetype)),
    has_column_privilege(attrelid, attnum, 'select')
  from pg_attribute join pg_type t on t.oid = atttypid
  where attrelid = $1 and attnum > 0 and not attisdropped order by attnum)sql";
enum ColumnField : std::uint8_t {
  kColumnName,
  kColumnType,
  kColumnIsGenerated,
  kColumnIsKey,
  kColumnNumber,
  kColumnModifier,
  kColumnLabels,
  kColumnIsReadable,
};

/// The catalogue's rows are those of the transaction's snapshot, but these two functions and any
/// scan see the latest commit. So this finds each locked table that was rewritten, replaced or had
/// its columns renamed in between, also below a view. The snapshot would read no rows after a
/// rewrite.
constexpr const char* kAlteredSinceQuery = R"sql(
  select from pg_locks left join pg_class c on c.oid = relation
  where pid = pg_backend_pid() and locktype = 'relation' and (c.oid is null
    or relkind in ('r', 'm') and relfilenode not in (0, pg_relation_filenode(relation))
    or relkind in ('r', 'm', 'p', 'v') and relnamespace <> 'pg_catalog'::regnamespace and exists (
      select from pg_attribute where attrelid = relation and attnum > 0 and not attisdropped
        and attname::text is distinct from
          (pg_identify_object_as_address(c.tableoid, attrelid, attnum)).object_names[3])))sql";

/// The locked table may also be a partition, or be read by a view.
constexpr const char* kLockHolderQuery = R"sql(
  select coalesce(pid, 0) from pg_locks join pg_database d on d.oid = database
  where granted and locktype = 'relation' and datname = current_database()
    and mode not in ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock')
  order by relation = any($1::oid[]) desc, mode = 'AccessExclusiveLock' desc limit 1)sql";

/// This gives the table and then its partitions, and locks none.
constexpr const char* kMembersQuery = R"sql(
  with recursive tree (id, link) as (select $1::oid, '' union all
    select inhrelid, i.xmin::text from pg_inherits i join tree on inhparent = id)
  select id, format('%s.%I', relnamespace::regnamespace, relname),
    concat_ws(' ', id, link, pg_relation_filenode(id), relnatts), relkind, relpersistence,
    relreplident, (select string_agg(attname, ',' order by attname)
      from pg_index join pg_attribute on attrelid = indrelid
        and attnum = any((indkey::int2[])[0:indnkeyatts - 1])
      where indrelid = id and indimmediate
        and case relreplident when 'i' then indisreplident else indisprimary end),
    current_setting('server_version_num')::int >= 180000
  from tree join pg_class c on c.oid = id order by id <> $1, id)sql";
enum MemberField : std::uint8_t {
  kMemberId,
  kMemberName,
  kMemberFile,
  kMemberKind,
  kMemberPersistence,
  kMemberIdentity,
  kMemberKey,
  kMemberChecksGenerated,
};

std::uint32_t oid_of(std::string_view text) {
  std::uint32_t out = 0;
  (void)number(text, out);
  return out;
}

/// `change` is the part of an ALTER TABLE that removes it, or is empty.
Error table_obstacle(const std::string& name, std::string_view why, std::string_view change = {}) {
  return {
      .code = Errc::kUsage,
      .context = fmt::format("cannot follow the changes of {}, {}", name, why),
      .hints = {change.empty() ? "" : fmt::format("in SQL, run: alter table {} {};", name, change),
                kCompareHint}};
}

/// `member` is the table `root`, or a partition of it.
std::optional<Error> obstacle_of_member(const std::vector<std::string>& root,
                                        const std::vector<std::string>& member,
                                        bool has_generated) {
  const std::string& name = member[kMemberName];
  const std::string& identity = member[kMemberIdentity];
  if (member[kMemberKind] != "r" && member[kMemberKind] != "p")
    return table_obstacle(name, "which is no ordinary table");
  if (member[kMemberPersistence] != "p")
    return table_obstacle(name, "which is UNLOGGED", "set logged");
  if (&member != &root && root[kMemberKind] != "p")
    return table_obstacle(name, "which inherits from " + root[kMemberName]);
  if (member[kMemberKey].empty() && identity != "i")
    return table_obstacle(name, "whose primary key is missing or DEFERRABLE");
  if (identity == "n" || member[kMemberKey].empty() ||
      (identity != "f" && member[kMemberKey] != root[kMemberKey]))
    return table_obstacle(name, "whose replica identity is not its key",
                          "replica identity default");
  if (identity == "f" && has_generated && member[kMemberChecksGenerated] == "t")
    return table_obstacle(name, "whose replica identity has a generated column",
                          "replica identity default");
  return std::nullopt;
}

}  // namespace

std::uint64_t hash_of_rows(const Database::Rows& rows) {
  std::string text;
  for (const auto& row : rows)
    for (const std::string& cell : row)
      (text += cell) += '\0';
  return XXH3_64bits(text.data(), text.size()) | 1;
}

std::string SourceTable::sql_columns() const {
  std::string out;
  for (const RowColumn& column : format.columns())
    out += (out.empty() ? "" : ", ") + sql_name(column.name);
  return out;
}

Result<std::string> TableSource::open() {
  TRY_ASSIGN(db_, open_database(options_.database));
  if (std::error_code error; !is_postgres()) {
    // A missing file would do for --to-table, which creates it.
    const auto path = std::filesystem::canonical(options_.database, error);
    if (!error) return fmt::format("the file '{}'", path.string());
    return fail(system_error(
        error.value(), fmt::format("--db: cannot open the SQLite file '{}'", options_.database)));
  }
  TRY_ASSIGN(const auto rows, db_->query("select format('database %I of the server %s', "
                                         "current_database(), system_identifier) "
                                         "from pg_control_system()"));
  return rows[0][0];
}

Result<RowColumn> TableSource::column(std::string_view name, std::uint32_t type,
                                      std::int32_t modifier, bool is_key) {
  using enum RowColumn::Type;
  if (!types_.contains(type)) {
    TRY_ASSIGN(const auto rows, db_->query(kTypeQuery, {{std::to_string(type)}}));
    RowColumn& found = types_[type];
    const auto is = [&](auto... names) { return !rows.empty() && ((rows[0][0] == names) || ...); };
    if (is("boolout")) found.type = kBool;
    if (is("int2out", "int4out", "int8out", "float4out", "float8out", "numeric_out"))
      found.type = kNumber;
    if (is("json_out", "jsonb_out")) found.type = kJson;
    if (is("timestamp_out", "timestamptz_out")) found.type = kTimestamp;
    found.is_array = !rows.empty() && rows[0][1] == "t";
    // The usual widenings, as to bigint or text, leave each value as it is.
    if (!found.is_array && is("int2out", "int4out", "int8out"))
      found.type_hash = hash_of_word("integer");
    if (!found.is_array && is("textout", "varcharout")) found.type_hash = hash_of_word("text");
  }
  RowColumn out = types_[type];
  out.name = name;
  out.is_key = is_key;
  if (out.type_hash == 0) out.type_hash = hash_of_word(fmt::format("{} {}", type, modifier));
  return out;
}

Result<std::vector<TableAttribute>> TableSource::attributes(std::uint32_t table) {
  TRY_ASSIGN(const auto rows,
             db_->query("select attnum, case when not attisdropped then attname end "
                        "from pg_attribute where attrelid = $1 and attnum > 0 "
                        "and (attisdropped or attgenerated = '') order by attnum",
                        {{std::to_string(table)}}));
  std::vector<TableAttribute> out;
  for (const auto& row : rows)
    out.push_back({std::stoi(row[0]), row[1]});
  return out;
}

Result<void> TableSource::describe_postgres(SourceTable& table) {
  TRY_ASSIGN(Database::Rows layout, db_->query(kColumnsQuery, {{std::to_string(table.id)}}));
  TRY_ASSIGN(const auto members, db_->query(kMembersQuery, {{std::to_string(table.id)}}));
  if (members.empty()) return fail(Errc::kNotFound, table.name + " was dropped");
  for (auto& row : layout) {
    SourceColumn& out = table.columns.emplace_back();
    TRY_ASSIGN(out.row, column(row[kColumnName], oid_of(row[kColumnType]),
                               std::stoi(row[kColumnModifier]), row[kColumnIsKey] == "t"));
    out.number = std::stoi(row[kColumnNumber]);
    out.is_generated = row[kColumnIsGenerated] == "t" && !options_.only_compares;
    out.is_readable = std::exchange(row[kColumnIsReadable], {}) == "t";  // A grant changes no row.
    if (out.is_generated && out.row.is_key)
      table.obstacle = table_obstacle(table.name, "whose key has a generated column");
  }
  const bool has_generated = std::ranges::any_of(table.columns, &SourceColumn::is_generated);
  for (const auto& member : members) {
    layout.push_back({member[kMemberFile]});
    if (!table.obstacle) table.obstacle = obstacle_of_member(members[0], member, has_generated);
    if (&member != members.data()) table.partitions.insert(oid_of(member[kMemberId]));
  }
  table.is_partitioned = members[0][kMemberKind] == "p";
  table.layout = hash_of_rows(layout);
  return {};
}

Result<SourceTable> TableSource::describe(const std::string& given) {
  TRY_ASSIGN(const auto found, db_->describe(given));
  if (!found) return fail(Errc::kNotFound, fmt::format("the database has no table '{}'", given));
  SourceTable out{found->name};
  if (is_postgres()) {
    out.id = oid_of(found->id);
    TRY(describe_postgres(out));
  } else {
    for (const SqlColumn& column : found->columns)
      out.columns.push_back({{.name = column.name, .is_key = column.is_key},
                             static_cast<int>(out.columns.size()) + 1});
    out.layout = hash_of_rows({{found->id}});
  }
  const auto is_key = [](const SourceColumn& column) { return column.row.is_key; };
  if (options_.has_key_from || std::ranges::any_of(out.columns, is_key)) return out;
  return fail(Errc::kUsage,
              fmt::format("{} has no primary key, so its rows have no keys", out.name),
              {found->is_view ? "" : "add a primary key",
               is_postgres() ? "to compare it by a unique field, add --compare --key-from PATH"
                             : "to name a unique field, add --key-from PATH"});
}

Result<std::vector<SourceTable>> TableSource::describe() {
  std::vector<SourceTable> out;
  for (const CaptureOptions::Table& table : options_.tables) {
    TRY_ASSIGN(SourceTable found, describe(table.name));
    out.push_back(std::move(found));
  }
  return out;
}

Result<void> TableSource::check(const std::vector<SourceTable>& tables) const {
  for (const SourceTable& table : tables) {
    if (!options_.only_compares && table.obstacle) return fail(*table.obstacle);
    for (const SourceTable& other : tables)
      if (&other != &table && (other.name == table.name || other.partitions.contains(table.id)))
        return fail(Errc::kUsage,
                    fmt::format("--from-table names the rows of {} twice", table.name));
  }
  return {};
}

Result<bool> TableSource::is_outdated(const std::vector<SourceTable>& tables) {
  TRY_ASSIGN(const auto now, describe());
  return !std::ranges::equal(now, tables, {}, &SourceTable::layout, &SourceTable::layout);
}

Result<TableSource::Start> TableSource::lock_postgres(const std::string& exported,
                                                      const std::vector<SourceTable>& tables) {
  const std::string name = "spool scan " + Uuid::random().text();
  watch_.emplace(options_.database, name);
  TRY(db_->query("begin isolation level repeatable read, read only"));
  if (!exported.empty()) TRY(db_->send(fmt::format("set transaction snapshot '{}'", exported)));
  TRY(db_->send(fmt::format("set local application_name = '{}'", name)));
  TRY(db_->send(row_settings(SettingScope::kTransaction)));
  TRY(db_->query("set local lock_timeout = '1s'"));
  // Unlike LOCK, a query needs no right to the excluded columns.
  for (const SourceTable& table : tables) {
    auto locked = db_->query(fmt::format("select from {} limit 0", table.name));
    if (!locked && locked.error().code == Errc::kTimeout) return Start::kLocked;
    if (!locked) return locked.take_error();
  }
  TRY(db_->send("set local lock_timeout = 0"));
  TRY_ASSIGN(const auto altered, db_->query(kAlteredSinceQuery));
  return altered.empty() ? Start::kReady : Start::kAltered;
}

Result<TableSource::Start> TableSource::begin_snapshot(const std::string& exported,
                                                       const std::vector<SourceTable>& tables) {
  has_snapshot_ = true;
  if (is_postgres()) {
    TRY_ASSIGN(const Start start, lock_postgres(exported, tables));
    if (start != Start::kReady) return start;
  } else {
    TRY(db_->query("begin"));
  }
  TRY_ASSIGN(const bool is_altered, is_outdated(tables));
  return is_altered ? Start::kAltered : Start::kReady;
}

bool TableSource::end_snapshot() {
  if (!std::exchange(has_snapshot_, false)) return true;
  const bool is_whole = !watch_ || watch_->stop();
  // A pooler must not give the session to others while the watch is about to end it.
  if (!is_whole) watch_.reset();
  db_->rollback();
  watch_.reset();
  return is_whole;
}

Result<std::string> TableSource::lock_holder(const std::vector<SourceTable>& tables) {
  std::set<std::uint32_t> ids;
  for (const SourceTable& table : tables) {
    ids.insert(table.id);
    ids.insert_range(table.partitions);
  }
  TRY_ASSIGN(const auto rows,
             db_->query(kLockHolderQuery, {{fmt::format("{{{}}}", fmt::join(ids, ","))}}));
  return rows.empty() ? "" : rows[0][0];
}

Result<void> TableSource::scan(const SourceTable& table, const TableTopic::OnRow& on_row) {
  SourceRow row;
  return db_->scan(fmt::format("select {} from {}", table.sql_columns(), table.name),
                   [&](std::span<const SqlCell> cells) -> Result<void> {
                     if (watch_ && watch_->has_given_way())
                       return fail(Errc::kTimeout, "the scan has given way");
                     table.format.write_row(cells, row);
                     if (options_.has_key_from || table.format.write_key(cells, row.key))
                       return on_row(row);
                     return fail(Errc::kInvalid, table.name + " has a row whose key is null");
                   });
}

}  // namespace spool
