#pragma once
/// Database is one connection to PostgreSQL or SQLite, with what --to-table and --from-table need
/// of both. Their libraries are loaded on first use.
///
/// The errors are those of RecordStore, and none quotes a URL. Besides those, Errc::kInvalid means
/// that the database refuses a row, and Errc::kDenied that the user lacks a right. An error with
/// the subject kMaybeRowFault can be the fault of a row, or of the table.

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "engine/databases/refusal_search.h"
#include "engine/databases/sql_value.h"

namespace spool {

inline constexpr std::string_view kMaybeRowFault = "row";

struct SqlTable {
  std::string name;  ///< It is quoted for SQL, and in PostgreSQL has its schema.
  /// It changes if the table is recreated. In SQLite, any change of the schema changes it too.
  std::string id;
  std::vector<SqlColumn> columns;
  std::string sequences;  ///< These fill its columns. They are quoted, with commas between them.
  bool is_view = false;
  bool is_unlogged = false;  ///< A crash empties it, or one of its partitions.
  bool takes_copy = false;   ///< Database::copy() has the same effect on it as INSERT.
  bool grows = false;        ///< It gets a column for each new field: see new_columns.h.
  bool has_triggers = false;
  bool has_foreign_keys = false;  ///< It may have one, or be the target of one.
  bool hides_rows = false;        ///< Row security applies to this user.
  bool has_totals = false;        ///< The job writes totals to it.
  bool exists = true;

  bool operator==(const SqlTable&) const = default;
};

/// What a statement does for a batch.
struct StatementRole {
  ItemRange items = {};
  /// It takes rows with primary keys for new, so a violated unique index gives Errc::kExists.
  bool presumes_new = false;
};

/// A value that was read from a table. It borrows its text.
struct SqlCell {
  enum class Kind : std::uint8_t {
    kText,  ///< This is the database's text for a value of the column's type.
    kJson,  ///< The text is JSON, whatever the column's type.
    kNull,
    kUnchanged,  ///< PostgreSQL has left a large value out of an update.
  };
  std::string_view text;
  Kind kind = Kind::kText;
};

class Database {
 public:
  virtual ~Database() = default;
  using Rows = std::vector<std::vector<std::string>>;

  /// Runs or queues a statement, and connects if need be. $1, $2 and so on must appear in order.
  [[nodiscard]] virtual Result<void> send(const std::string& sql,
                                          std::span<const SqlValue> values = {},
                                          const StatementRole& role = {}) = 0;
  /// Waits for the statements since the last call, and returns all their rows.
  [[nodiscard]] virtual Result<Rows> sync() = 0;
  [[nodiscard]] Result<Rows> query(const std::string& sql,
                                   const std::vector<SqlValue>& values = {});
  /// Inserts rows in bulk, into a table that takes that. `target` is `TABLE (COLUMN, ...)`, and
  /// `columns` has the indexes of those columns. A missing value is null. `items` has the item of
  /// each row, and `presumes_new` is as in StatementRole.
  [[nodiscard]] virtual Result<void> copy(const std::string& target,
                                          std::span<const std::size_t> columns,
                                          std::span<const TableRow> rows,
                                          std::span<const std::size_t> items, bool presumes_new);

  using OnRow = std::function<Result<void>(std::span<const SqlCell>)>;
  /// Streams the rows of a query. `on_row` must not use the database, and its error ends the scan
  /// and any transaction.
  [[nodiscard]] virtual Result<void> scan(const std::string& select, const OnRow& on_row) = 0;

  /// Returns nullopt if there is no such table or view.
  [[nodiscard]] virtual Result<std::optional<SqlTable>> describe(const std::string& table) = 0;
  /// Returns the SqlTable::name that a missing table would get.
  [[nodiscard]] virtual Result<std::string> name_of_new(const std::string& table) = 0;
  /// Returns why no column can have that name, or nothing if one can.
  [[nodiscard]] virtual std::string_view objection_to(std::string_view column_name) const = 0;
  /// Waits until no other job's batch is open, and keeps them out until this one ends.
  [[nodiscard]] virtual Result<void> exclude_others() { return {}; }
  /// Starts a transaction that writes. No setting outlasts it, so a pooler may share the session.
  [[nodiscard]] virtual Result<void> begin() = 0;
  /// Switches foreign keys off or on, and in PostgreSQL triggers too. That lasts at most until the
  /// next transaction.
  [[nodiscard]] virtual Result<void> ignore_foreign_keys(bool ignores) = 0;
  /// Waits like sync(), and fails if a commit would fail on a deferred constraint.
  [[nodiscard]] virtual Result<void> check_deferred() = 0;
  /// Returns false if the last error has ended the whole transaction. Call it after sync().
  [[nodiscard]] virtual bool in_transaction() const = 0;
  /// Drops what is queued, and rolls back any transaction.
  virtual void rollback() = 0;
  /// Ends the session with its transaction. The next statement connects to a server that can write.
  virtual void disconnect() {}
  /// Returns the database user's name as SQL, or nothing if the database has no users.
  [[nodiscard]] virtual std::string user() const { return {}; }
  /// Returns the absolute path of an SQLite file that does not exist yet, and otherwise nothing.
  [[nodiscard]] virtual std::string missing_file() const { return {}; }

  const char* before_values = "";  ///< This precedes the word VALUES of an INSERT.
  bool has_types = false;          ///< A new column needs a type.
  /// Each update of a row takes longer than the one before it in the same transaction.
  bool keeps_row_versions = false;
  std::size_t rows_max = 1;  ///< One INSERT should have at most so many rows.
  ItemRange blamed;          ///< These items have caused the last error, as far as is known.
};

/// Returns `name` as an SQL identifier.
[[nodiscard]] std::string sql_name(std::string_view name);
/// Returns `text` as an SQL string, for a hint.
[[nodiscard]] std::string sql_string(std::string_view text);
/// Returns a name in lower case. Fields whose names differ only in case share a column.
[[nodiscard]] std::string folded_name(std::string name);
/// Creates a table of spool's own with that statement, outside a transaction. It does nothing if
/// the table exists, so only the first run needs the right to create it.
[[nodiscard]] Result<void> create_own_table(Database& db, const std::string& name, const char* sql);

/// Reads the rows of a query for Database::describe(), one for each column. Each has the table's
/// name, id and letters, and the column's name, type, letters and sequence.
/// - A table's letters are v (view), u (unlogged), c (takes COPY), g (grows), t (has_triggers),
///   f (has_foreign_keys) and h (hides_rows).
/// - A column's letters are k (is_key), r (is_required), n (is_needed), g (generated), a (array),
///   i (is_identity), d (has_default), o (is_own) and l (is_lax).
/// - The type is text, json, bytes, integer, real, decimal, boolean, date, timestamp, timestamptz,
///   untyped, or anything else. A decimal's scale may follow it, after a blank.
[[nodiscard]] std::optional<SqlTable> described_table(const Database::Rows& rows);

/// These mark a column that spool has made: its comment in PostgreSQL, and a constraint in SQLite.
inline constexpr const char* kOwnColumnComment = "added by spool";
inline constexpr const char* kOwnColumnConstraint = "constraint spool_column null";

inline constexpr const char* kPrimaryKeyHint =
    "only a table's primary key updates a row; another unique index, or a view, does not";
inline constexpr const char* kForeignKeyHint =
    "load the parent table first, and delete from the child table first";

[[nodiscard]] inline bool is_postgres_url(std::string_view name) {
  return name.starts_with("postgresql://") || name.starts_with("postgres://");
}
/// `name` is the value of --db. It connects to no server yet.
[[nodiscard]] Result<std::unique_ptr<Database>> open_database(const std::string& name);
[[nodiscard]] Result<std::unique_ptr<Database>> open_postgres(const std::string& url);
[[nodiscard]] Result<std::unique_ptr<Database>> open_sqlite(const std::string& path);

}  // namespace spool

// These expand a library's list of functions into members, and into the calls that find them.
#define SPOOL_DATABASE_DECLARE(name) decltype(&::name) name = nullptr;
#define SPOOL_DATABASE_FIND(name) library.find(#name, name);
