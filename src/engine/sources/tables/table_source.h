#pragma once
/// Describes and reads the tables of --from-table, through an ordinary session.

#include <map>
#include <set>

#include "engine/sources/tables/lock_watch.h"
#include "engine/sources/tables/row_format.h"
#include "engine/sources/tables/table_topic.h"

namespace spool {

inline constexpr const char* kCompareHint =
    "to store only the differences that each run finds, add --compare";

struct SourceColumn {
  RowColumn row;
  int number = 0;  ///< See SavedColumn::number.
  bool is_readable = true;
  bool is_generated = false;  ///< The log lacks it. This is never set with --compare.
  bool is_excluded = false;

  [[nodiscard]] bool is_stored() const { return !is_generated && !is_excluded; }
};

struct SourceTable {
  std::string name;  ///< It is quoted for SQL.
  std::vector<SourceColumn> columns = {};
  /// It hashes the columns, files and partitions. Whatever changes rows without a trace in the log
  /// of changes also changes one of those.
  std::uint64_t layout = 0;

  // These are set only for PostgreSQL.
  std::uint32_t id = 0;
  bool is_partitioned = false;
  std::set<std::uint32_t> partitions = {};
  /// Publishing the table would miss rows, or would make the application's UPDATE and DELETE fail.
  std::optional<Error> obstacle = {};

  // These are set by apply_exclusions().
  RowFormat format = RowFormat();  ///< It has the columns that are stored.
  std::vector<HiddenColumn> hidden = {};
  std::set<std::string> excluded_names = {};  ///< They are folded, and need not exist.

  /// Returns the columns that are stored, as a list for SQL.
  [[nodiscard]] std::string sql_columns() const;
};

/// A column that a table has or had. A dropped one has no name.
struct TableAttribute {
  int number = 0;
  std::string name;
};

/// Never returns 0.
[[nodiscard]] std::uint64_t hash_of_rows(const Database::Rows& rows);

class TableSource {
 public:
  /// Borrows `options`.
  explicit TableSource(const CaptureOptions& options) : options_(options) {}
  ~TableSource() { end_snapshot(); }
  TableSource(const TableSource&) = delete;
  TableSource& operator=(const TableSource&) = delete;

  /// Connects. Returns a name of the database that tells it from others, without a password.
  [[nodiscard]] Result<std::string> open();
  [[nodiscard]] Database& db() const { return *db_; }
  [[nodiscard]] bool is_postgres() const { return is_postgres_url(options_.database); }

  /// Returns the tables in the order of the options. Fails if one is missing, or has no key.
  [[nodiscard]] Result<std::vector<SourceTable>> describe();
  /// Fails if the job cannot capture these tables.
  [[nodiscard]] Result<void> check(const std::vector<SourceTable>& tables) const;
  /// Returns whether the catalogue has changed since `tables` were described.
  [[nodiscard]] Result<bool> is_outdated(const std::vector<SourceTable>& tables);
  /// `type` and `modifier` are PostgreSQL's numbers for the column's type.
  [[nodiscard]] Result<RowColumn> column(std::string_view name, std::uint32_t type,
                                         std::int32_t modifier, bool is_key);
  /// Returns the columns that the log may have had of a table, in their order.
  [[nodiscard]] Result<std::vector<TableAttribute>> attributes(std::uint32_t table);

  enum class Start : std::uint8_t {
    kReady,
    kLocked,   ///< Another transaction keeps a table locked; see lock_holder().
    kAltered,  ///< The snapshot would give wrong rows, or none.
  };
  /// Begins a transaction in which all scans see the same rows. `exported` names the snapshot of a
  /// slot, or is empty. Whatever the result, end_snapshot() must follow.
  [[nodiscard]] Result<Start> begin_snapshot(const std::string& exported,
                                             const std::vector<SourceTable>& tables);
  [[nodiscard]] Result<void> scan(const SourceTable& table, const TableTopic::OnRow& on_row);
  /// Returns false if the snapshot has given way to a session that needed its locks. That explains
  /// any error since begin_snapshot().
  bool end_snapshot();
  /// Returns the pid of a transaction that has locked a table, or an empty text.
  [[nodiscard]] Result<std::string> lock_holder(const std::vector<SourceTable>& tables);

 private:
  [[nodiscard]] Result<SourceTable> describe(const std::string& given);
  [[nodiscard]] Result<void> describe_postgres(SourceTable& table);
  [[nodiscard]] Result<Start> lock_postgres(const std::string& exported,
                                            const std::vector<SourceTable>& tables);

  const CaptureOptions& options_;
  std::unique_ptr<Database> db_;
  std::map<std::uint32_t, RowColumn> types_;
  bool has_snapshot_ = false;
  std::optional<LockWatch> watch_;
};

}  // namespace spool
