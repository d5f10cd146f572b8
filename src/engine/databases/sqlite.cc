/// The Database for SQLite. Each statement runs at once, and stays prepared.

#include <cmath>
#include <filesystem>
#include <poll.h>
#include <sqlite3.h>
#include <unistd.h>
#include <unordered_map>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/encoding.h"
#include "base/shared_library.h"
#include "base/text_file.h"
#include "engine/databases/database.h"
#include "format/values.h"

// clang-format off
#define SPOOL_SQLITE(F) F(sqlite3_open_v2) F(sqlite3_close_v2) F(sqlite3_busy_handler) \
  F(sqlite3_progress_handler) F(sqlite3_errmsg) F(sqlite3_extended_errcode) F(sqlite3_prepare_v2) \
  F(sqlite3_finalize) F(sqlite3_step) F(sqlite3_reset) F(sqlite3_bind_null) F(sqlite3_bind_int64) \
  F(sqlite3_bind_double) F(sqlite3_bind_text) F(sqlite3_bind_blob) F(sqlite3_column_count) \
  F(sqlite3_column_text) F(sqlite3_db_status) F(sqlite3_get_autocommit) \
  F(sqlite3_column_type) F(sqlite3_column_double) F(sqlite3_column_blob) F(sqlite3_column_bytes) \
  F(sqlite3_db_config)
// clang-format on

namespace spool {
namespace {

/// Records with many optional fields must not fill the memory with statements.
constexpr std::size_t kSqliteStatementsMax = 1000;
/// A lock is tried so often, for about 5 seconds, before the caller hears of it.
constexpr int kSqliteLockTries = 500;
constexpr int kSqliteLockPollMs = 10;
/// A statement looks for a signal after so many instructions.
constexpr int kSqliteInstructions = 100'000;

/// The types are as they were declared. SQLite lets a primary key be null, unless it is the row id.
/// Any table counts as having foreign keys, because switching them off costs nothing.
constexpr const char* kSqliteDescribe = R"sql(
  select printf('"%w"', lower($1)),
    (select printf('r%d', iif(rootpage > 0, rowid, 0)) from sqlite_master
      where type in ('table', 'view') and lower(name) = lower($1)),
    (select iif(type = 'view', 'fv', iif(instr(sql, 'spool_adds_columns'), 'fg', 'f'))
      from sqlite_master where type in ('table', 'view') and lower(name) = lower($1)),
    name, lower(type),
    iif(instr((select lower(sql) from sqlite_master
        where type = 'table' and lower(name) = lower($1)),
      lower(printf('"%w" ', name) || ltrim(type || ' ' || $2))), 'lo', 'l') ||
    iif(pk, 'k', '') ||
      iif(pk and dflt_value is null and not (type like 'integer' and max(pk) over () = 1),
        'r', '') ||
      iif(hidden, 'g', iif("notnull" and dflt_value is null and not pk, 'n', '')),
    ''
  from pragma_table_xinfo($1) order by cid)sql";

/// Returns the name that described_table() has for a declared type. SQLite's own rules would take
/// `interval` and `point` for integers.
std::string sqlite_type_name(const std::string& declared) {
  const std::size_t bracket = declared.find('(');
  const std::string_view name = std::string_view(declared).substr(0, bracket);
  const auto has_word = [words = split(name, ' ')](auto... any) {
    return (std::ranges::contains(words, std::string_view(any)) || ...);
  };
  if (declared.empty() || declared == "any") return "untyped";
  if (name.contains("char") || name.contains("text") || name.contains("clob")) return "text";
  if (name.contains("blob")) return "bytes";
  if (declared.contains('[') || has_word("array")) return {};
  if (has_word("int", "integer", "tinyint", "smallint", "mediumint", "bigint", "int2", "int4",
               "int8", "int16", "int32", "int64", "smallserial", "serial", "bigserial"))
    return "integer";
  if (has_word("real", "float", "float4", "float8", "double")) return "real";
  if (has_word("bool", "boolean")) return "boolean";
  if (!has_word("numeric", "decimal", "dec", "number")) return {};
  if (bracket == declared.npos) return "decimal";
  const std::size_t comma = declared.find(',');
  std::string scale = comma == declared.npos ? "0" : declared.substr(comma);
  std::erase_if(scale, [](char c) { return !is_digit(c); });
  return "decimal " + scale;
}

class SqliteDatabase final : public Database {
 public:
  ~SqliteDatabase() override {
    if (db_ == nullptr) return;
    forget_statements();
    sqlite3_close_v2(db_);
  }

  Result<void> open(const std::string& path) {
    TRY_ASSIGN(auto library, SharedLibrary::open("libsqlite3.so.0", "SQLite", "libsqlite3-0"));
    SPOOL_SQLITE(SPOOL_DATABASE_FIND)
    TRY(library.found_all());
    path_ = path;
    return is_missing() ? Result<void>() : connect();
  }
  /// A missing file is created by the first statement, so a run that is refused leaves none.
  bool is_missing() const { return db_ == nullptr && ::access(path_.c_str(), F_OK) != 0; }
  Result<void> connect() {
    TRY(checked(sqlite3_open_v2(path_.c_str(), &db_,
                                SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                                nullptr)));
    const auto waits = [](void*, int tries) {
      (void)::poll(nullptr, 0, kSqliteLockPollMs);
      return tries < kSqliteLockTries && !signal_overdue() ? 1 : 0;
    };
    sqlite3_busy_handler(db_, waits, nullptr);
    sqlite3_progress_handler(
        db_, kSqliteInstructions, [](void*) { return signal_overdue() ? 1 : 0; }, nullptr);
    return send("pragma foreign_keys = on", {}, {});
  }

  Result<void> send(const std::string& sql, std::span<const SqlValue> values,
                    const StatementRole& role) override {
    if (db_ == nullptr) TRY(connect());
    blamed = role.items;
    if (last_ == nullptr || last_->first != sql) TRY(prepare(sql));
    sqlite3_stmt* const statement = last_->second;
    auto done = run(statement, values);
    sqlite3_reset(statement);
    return done;
  }
  Result<Rows> sync() override { return std::exchange(rows_, {}); }

  Result<void> scan(const std::string& select, const OnRow& on_row) override {
    TRY(prepare(select));
    sqlite3_stmt* const statement = last_->second;
    std::vector<SqlCell> cells(static_cast<std::size_t>(sqlite3_column_count(statement)));
    std::vector<std::string> texts(cells.size());
    Result<void> done;
    int status = SQLITE_ROW;
    while (done && (status = sqlite3_step(statement)) == SQLITE_ROW) {
      for (std::size_t i = 0; i < cells.size(); ++i)
        cells[i] = cell_of(statement, static_cast<int>(i), texts[i]);
      done = on_row(cells);
    }
    if (done) done = checked(status);
    sqlite3_reset(statement);
    return done;
  }

  Result<std::optional<SqlTable>> describe(const std::string& table) override {
    if (is_missing()) return std::nullopt;
    TRY_ASSIGN(Rows rows, query(kSqliteDescribe, {{table}, {kOwnColumnConstraint}}));
    for (auto& row : rows)
      row[4] = sqlite_type_name(row[4]);
    return described_table(rows);
  }
  Result<std::string> name_of_new(const std::string& table) override {
    return sql_name(folded_name(table));
  }
  std::string_view objection_to(std::string_view column_name) const override {
    return column_name.contains('\0') ? "a name cannot have the character \\u0000" : "";
  }
  Result<void> begin() override {
    TRY(send("begin immediate", {}, {}));
    return ignore_foreign_keys(false);
  }
  /// The pragma does nothing in a transaction.
  Result<void> ignore_foreign_keys(bool ignores) override {
    return checked(sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, ignores ? 0 : 1,
                                     static_cast<int*>(nullptr)));
  }
  Result<void> check_deferred() override {
    int violations = 0;
    int unused = 0;
    sqlite3_db_status(db_, SQLITE_DBSTATUS_DEFERRED_FKS, &violations, &unused, 0);
    if (violations == 0) return {};
    blamed = {};
    return fail(Errc::kInvalid, "SQLite: FOREIGN KEY constraint failed", {kForeignKeyHint});
  }
  bool in_transaction() const override {
    return db_ != nullptr && sqlite3_get_autocommit(db_) == 0;
  }
  void rollback() override {
    if (in_transaction()) (void)send("rollback", {}, {});
    rows_.clear();
  }
  std::string missing_file() const override {
    std::error_code ignored;
    return is_missing() ? std::filesystem::absolute(path_, ignored).string() : "";
  }

 private:
  Result<void> prepare(const std::string& sql) {
    auto found = statements_.find(sql);
    if (found == statements_.end()) {
      if (statements_.size() >= kSqliteStatementsMax) forget_statements();
      sqlite3_stmt* statement = nullptr;
      TRY(checked(sqlite3_prepare_v2(db_, sql.c_str(), -1, &statement, nullptr)));
      found = statements_.emplace(sql, statement).first;
    }
    last_ = &*found;
    return {};
  }
  void forget_statements() {
    for (const auto& [sql, statement] : std::exchange(statements_, {}))
      sqlite3_finalize(statement);
    last_ = nullptr;
  }

  Result<void> run(sqlite3_stmt* statement, std::span<const SqlValue> values) {
    for (int at = 1; const SqlValue& value : values)
      TRY(checked(bind(statement, at++, value)));
    int status = SQLITE_ROW;
    while ((status = sqlite3_step(statement)) == SQLITE_ROW) {
      rows_.emplace_back();
      for (int i = 0; i < sqlite3_column_count(statement); ++i) {
        const auto* const text = reinterpret_cast<const char*>(sqlite3_column_text(statement, i));
        rows_.back().emplace_back(text != nullptr ? text : "");
      }
    }
    return checked(status);
  }
  /// The result may borrow from `scratch`. SQLite's own text for a real number has too few digits.
  SqlCell cell_of(sqlite3_stmt* statement, int column, std::string& scratch) const {
    const int type = sqlite3_column_type(statement, column);
    if (type == SQLITE_NULL) return {{}, SqlCell::Kind::kNull};
    if (type == SQLITE_FLOAT) {
      const double real = sqlite3_column_double(statement, column);
      scratch = std::isinf(real) ? (real < 0 ? "-9e999" : "9e999") : fmt::format("{}", real);
      if (scratch.find_first_of(".e") == scratch.npos) scratch += ".0";
      return {scratch, SqlCell::Kind::kJson};
    }
    const void* const data = type == SQLITE_BLOB ? sqlite3_column_blob(statement, column)
                                                 : sqlite3_column_text(statement, column);
    const std::string_view text(static_cast<const char*>(data),
                                static_cast<std::size_t>(sqlite3_column_bytes(statement, column)));
    if (type == SQLITE_INTEGER) return {text, SqlCell::Kind::kJson};
    if (type == SQLITE_TEXT) return {text};
    append_hex(text, scratch = "\\x");
    return {scratch};
  }
  int bind(sqlite3_stmt* statement, int at, const SqlValue& value) const {
    using enum SqlValue::Kind;
    const std::string_view text = value.text;
    if (!value.has_text()) return sqlite3_bind_null(statement, at);
    if (value.kind == kBool) return sqlite3_bind_int64(statement, at, text == "true" ? 1 : 0);
    if (std::int64_t whole = 0; value.kind == kNumber && number(text, whole))
      return sqlite3_bind_int64(statement, at, whole);
    if (double real = 0; value.kind == kNumber && number(text, real))
      return sqlite3_bind_double(statement, at, real);
    if (std::string bytes; value.kind == kBytes && decode_hex(text.substr(2), bytes))
      return sqlite3_bind_blob(statement, at, bytes.data(), static_cast<int>(bytes.size()),
                               SQLITE_TRANSIENT);
    return sqlite3_bind_text(statement, at, text.data(), static_cast<int>(text.size()),
                             SQLITE_STATIC);
  }
  Result<void> checked(int status) const {
    if (status == SQLITE_OK || status == SQLITE_DONE) return {};
    const std::string text = fmt::format("SQLite: {}", sqlite3_errmsg(db_));
    const int detail = sqlite3_extended_errcode(db_);
    if (detail == SQLITE_CONSTRAINT_UNIQUE) return fail(Errc::kInvalid, text, {kPrimaryKeyHint});
    if (detail == SQLITE_CONSTRAINT_FOREIGNKEY)
      return fail(Errc::kInvalid, text, {kForeignKeyHint});
    if (status == SQLITE_CONSTRAINT || status == SQLITE_MISMATCH || status == SQLITE_TOOBIG)
      return fail(Errc::kInvalid, text);
    if (status == SQLITE_INTERRUPT)
      return fail(Errc::kCancelled, "cancelled while waiting for SQLite");
    // A function in a trigger or a generated column fails like a mistake in the schema.
    if (status == SQLITE_ERROR)
      return fail(
          Error{.code = Errc::kIo, .context = text, .subject = std::string(kMaybeRowFault)});
    return fail(status == SQLITE_BUSY ? Errc::kTimeout : Errc::kIo, text);
  }

  SPOOL_SQLITE(SPOOL_DATABASE_DECLARE)
  std::string path_;
  sqlite3* db_ = nullptr;
  std::unordered_map<std::string, sqlite3_stmt*> statements_;
  const std::pair<const std::string, sqlite3_stmt*>* last_ = nullptr;  ///< It saves a lookup.
  Rows rows_;
};

}  // namespace

Result<std::unique_ptr<Database>> open_sqlite(const std::string& path) {
  auto db = std::make_unique<SqliteDatabase>();
  TRY(db->open(path));
  return db;
}

}  // namespace spool
