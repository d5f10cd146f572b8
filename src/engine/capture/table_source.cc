#include "engine/capture/table_source.h"

#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include "base/text_file.h"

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
      where enumtypid in (t.oid, t.typelem, t.typbasetype))
  from pg_attribute join pg_type t on t.oid = atttypid
  where attrelid = $1 and attnum > 0 and not attisdropped order by attnum)sql";

/// This gives the table and then its partitions, and locks none. pg_relation_filenode() ignores
/// the transaction's snapshot, and so shows a rewrite that the snapshot would read as no rows.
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
    has_table_privilege(id, 'select'), current_setting('server_version_num')::int >= 180000
  from tree join pg_class c on c.oid = id order by id <> $1, id)sql";
enum MemberField : std::uint8_t {
  kMemberId,
  kMemberName,
  kMemberFile,
  kMemberKind,
  kMemberPersistence,
  kMemberIdentity,
  kMemberKey,
  kMemberIsReadable,
  kMemberChecksGenerated,
};

std::uint32_t oid_of(std::string_view text) {
  std::uint32_t out = 0;
  (void)number(text, out);
  return out;
}

/// `change` is the part of an ALTER TABLE that removes it, or is empty.
Error obstacle(const std::string& name, std::string_view why, std::string_view change = {}) {
  return {
      .code = Errc::kUsage,
      .context = fmt::format("cannot follow the changes of {}, {}", name, why),
      .hints = {change.empty() ? "" : fmt::format("in SQL, run: alter table {} {};", name, change),
                kCompareHint}};
}

/// `member` is the table `root`, or a partition of it.
std::optional<Error> obstacle_of(const std::vector<std::string>& root,
                                 const std::vector<std::string>& member, bool has_generated) {
  const std::string& name = member[kMemberName];
  const std::string& identity = member[kMemberIdentity];
  if (member[kMemberKind] != "r" && member[kMemberKind] != "p")
    return obstacle(name, "which is no ordinary table");
  if (member[kMemberPersistence] != "p") return obstacle(name, "which is UNLOGGED", "set logged");
  if (&member != &root && root[kMemberKind] != "p")
    return obstacle(name, "which inherits from " + root[kMemberName]);
  if (member[kMemberKey].empty() && identity != "i")
    return obstacle(name, "whose primary key is missing or DEFERRABLE");
  if (identity == "n" || member[kMemberKey].empty() ||
      (identity != "f" && member[kMemberKey] != root[kMemberKey]))
    return obstacle(name, "whose replica identity is not its key", "replica identity default");
  if (identity == "f" && has_generated && member[kMemberChecksGenerated] == "t")
    return obstacle(name, "whose replica identity has a generated column",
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

Result<std::string> TableSource::open() {
  TRY_ASSIGN(db_, open_database(options_.database));
  if (std::error_code error; !is_postgres()) {
    // A missing file would do for --to-table, which creates it.
    const auto path = std::filesystem::canonical(options_.database, error);
    if (!error) return fmt::format("the file '{}'", path.string());
    return fail(system_error(
        error.value(), fmt::format("--db: cannot open the SQLite file '{}'", options_.database)));
  }
  TRY(db_->query(kRowSettings));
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
    if (!found.is_array && is("int2out", "int4out", "int8out")) found.signature = "integer";
    if (!found.is_array && is("textout", "varcharout")) found.signature = "text";
  }
  RowColumn out = types_[type];
  out.name = name;
  out.is_key = is_key;
  if (out.signature.empty()) out.signature = fmt::format("{} {}", type, modifier);
  out.signature = fmt::format("{:08x}:{:08x},", hash_of_rows({{out.name}}) >> 32,
                              hash_of_rows({{out.signature}}) >> 32);
  return out;
}

Result<void> TableSource::describe_postgres(SourceTable& table) {
  TRY_ASSIGN(Database::Rows layout, db_->query(kColumnsQuery, {{std::to_string(table.id)}}));
  TRY_ASSIGN(const auto members, db_->query(kMembersQuery, {{std::to_string(table.id)}}));
  if (members.empty()) return fail(Errc::kNotFound, table.name + " was dropped");
  std::vector<RowColumn> columns;
  for (const auto& row : layout) {
    if (row[2] == "f" || options_.only_compares) {
      TRY_ASSIGN(columns.emplace_back(),
                 column(row[0], oid_of(row[1]), std::stoi(row[5]), row[3] == "t"));
      continue;
    }
    table.generated += (table.generated.empty() ? "" : ", ") + sql_name(row[0]);
    if (row[3] == "t") return fail(obstacle(table.name, "whose key has a generated column"));
  }
  table.format = RowFormat(std::move(columns));
  for (const auto& member : members) {
    layout.push_back({member[kMemberFile]});
    if (!table.obstacle) table.obstacle = obstacle_of(members[0], member, !table.generated.empty());
    if (member[kMemberKind] == "r" && member[kMemberIdentity] != "f")
      table.full_identity +=
          fmt::format(" alter table {} replica identity full;", member[kMemberName]);
    if (&member != &members[0]) table.partitions.insert(oid_of(member[kMemberId]));
  }
  table.kind = members[0][kMemberKind][0];
  table.is_readable = members[0][kMemberIsReadable] == "t";
  table.layout = hash_of_rows(layout);
  return {};
}

Result<SourceTable> TableSource::describe(const std::string& given) {
  TRY_ASSIGN(const auto found, db_->describe(given));
  if (!found) return fail(Errc::kNotFound, fmt::format("the database has no table '{}'", given));
  std::vector<RowColumn> columns;
  for (const SqlColumn& column : found->columns)
    columns.push_back({.name = column.name, .is_key = column.is_key});
  SourceTable out{found->name, RowFormat(std::move(columns))};
  if (is_postgres()) {
    out.id = oid_of(found->id);
    TRY(describe_postgres(out));
  }
  if (out.format.key_count() > 0 || options_.has_key_from) return out;
  return fail(Errc::kUsage,
              fmt::format("{} has no primary key, so its rows have no keys", out.name),
              {found->is_view ? "" : "add a primary key",
               is_postgres() ? "to compare it by a unique field, add --compare --key-from PATH"
                             : "to name a unique field, add --key-from PATH"});
}

Result<void> TableSource::begin_snapshot(const std::string& exported,
                                         const std::vector<SourceTable>& tables) {
  TRY(db_->query(is_postgres() ? "begin isolation level repeatable read, read only" : "begin"));
  if (!exported.empty()) TRY(db_->query(fmt::format("set transaction snapshot '{}'", exported)));
  // LOCK takes no snapshot, so a transaction without one sees the tables as they are locked.
  for (const SourceTable& table : tables)
    if (table.kind == 'r' || table.kind == 'p' || table.kind == 'v')
      TRY(db_->query(fmt::format("lock {} in access share mode", table.name)));
  return {};
}

Result<void> TableSource::end_snapshot() {
  TRY(db_->query("commit"));
  return {};
}

Result<void> TableSource::scan(const SourceTable& table, const TableTopic::OnRow& on_row) {
  std::vector<std::string> names;
  for (const RowColumn& column : table.format.columns())
    names.push_back(sql_name(column.name));
  SourceRow row;
  return db_->scan(fmt::format("select {} from {}", fmt::join(names, ", "), table.name),
                   [&](std::span<const SqlCell> cells) -> Result<void> {
                     table.format.write_row(cells, row);
                     if (options_.has_key_from || table.format.write_key(cells, row.key))
                       return on_row(row);
                     return fail(Errc::kInvalid, table.name + " has a row whose key is null");
                   });
}

}  // namespace spool
