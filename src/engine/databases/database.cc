#include "engine/databases/database.h"

#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool {
namespace {

SqlColumn::Type described_type(std::string_view name) {
  using enum SqlColumn::Type;
  if (name == "text") return kText;
  if (name == "json") return kJson;
  if (name == "bytes") return kBytes;
  if (name == "integer") return kInteger;
  if (name == "real") return kReal;
  if (name == "decimal") return kDecimal;
  if (name == "boolean") return kBoolean;
  if (name == "date") return kDate;
  if (name == "timestamp") return kTimestamp;
  if (name == "timestamptz") return kTimestampWithZone;
  return name == "untyped" ? kUntyped : kOther;
}

std::string sql_quoted(std::string_view text, char quote) {
  std::string out(1, quote);
  for (const char c : text)
    out.append(c == quote ? 2 : 1, c);
  return out + quote;
}

}  // namespace

Result<Database::Rows> Database::query(const std::string& sql,
                                       const std::vector<SqlValue>& values) {
  TRY(send(sql, values));
  return sync();
}

Result<void> Database::copy(const std::string& /*target*/, std::span<const std::size_t> /*columns*/,
                            std::span<const TableRow> /*rows*/,
                            std::span<const std::size_t> /*items*/, bool /*presumes_new*/) {
  return fail(Errc::kUnsupported, "the database has no COPY");
}

std::string sql_name(std::string_view name) {
  return sql_quoted(name, '"');
}

std::string sql_string(std::string_view text) {
  return sql_quoted(text, '\'');
}

std::string folded_name(std::string name) {
  for (char& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return name;
}

Result<void> create_own_table(Database& db, const std::string& name, const char* sql) {
  TRY_ASSIGN(auto found, db.describe(name));
  if (found && found->is_unlogged)
    return fail(Errc::kUsage,
                fmt::format("the table {} is UNLOGGED, so a crash would empty it", name),
                {fmt::format("in SQL, run: alter table {} set logged", name)});
  if (found) return {};
  const auto made = db.query(sql);
  if (made) return {};
  // Of two runs that create it at once, one fails, and then finds it.
  TRY_ASSIGN(found, db.describe(name));
  return found ? Result<void>() : fail(made.error().at("cannot create the table " + name));
}

std::optional<SqlTable> described_table(const Database::Rows& rows) {
  if (rows.empty()) return std::nullopt;
  const auto has = [](const std::string& letters, char c) {
    return letters.find(c) != letters.npos;
  };
  const std::vector<std::string>& first = rows.front();
  SqlTable out{.name = first[0],
               .id = first[1],
               .columns = {},
               .sequences = {},
               .is_view = has(first[2], 'v'),
               .is_unlogged = has(first[2], 'u'),
               .takes_copy = has(first[2], 'c'),
               .grows = has(first[2], 'g'),
               .has_triggers = has(first[2], 't'),
               .has_foreign_keys = has(first[2], 'f'),
               .hides_rows = has(first[2], 'h')};
  for (const auto& row : rows) {
    std::string_view type = row[4];
    out.columns.push_back({.name = row[3],
                           .type = described_type(take_field(type)),
                           .is_array = has(row[5], 'a'),
                           .is_key = has(row[5], 'k'),
                           .is_required = has(row[5], 'r'),
                           .is_needed = has(row[5], 'n'),
                           .is_generated = has(row[5], 'g'),
                           .is_identity = has(row[5], 'i'),
                           .has_default = has(row[5], 'd'),
                           .is_own = has(row[5], 'o'),
                           .is_lax = has(row[5], 'l')});
    if (std::size_t scale = 0; number(type, scale)) out.columns.back().scale = scale;
    if (!row[6].empty()) out.sequences += (out.sequences.empty() ? "" : ", ") + row[6];
  }
  return out;
}

Result<std::unique_ptr<Database>> open_database(const std::string& name) {
  if (is_postgres_url(name)) return open_postgres(name);
  if (struct stat found{}; ::stat(name.c_str(), &found) == 0) return open_sqlite(name);
  const int why = errno;
  if (name.empty() || name.find_first_of(":=@") != name.npos)  // It may have a password.
    return fail(Errc::kUsage, "--db takes a postgresql:// URL, or the path of an SQLite file");
  const std::string folder = name.substr(0, name.rfind('/') + 1) + '.';
  if (why == ENOENT && ::access(folder.c_str(), F_OK) == 0) return open_sqlite(name);
  return fail(system_error(why, fmt::format("--db: cannot open the SQLite file '{}'", name)));
}

}  // namespace spool
