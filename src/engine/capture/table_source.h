#pragma once
/// Describes and reads the tables of --from-table, through an ordinary session.

#include <map>
#include <set>

#include "engine/capture/row_format.h"
#include "engine/capture/table_topic.h"

namespace spool {

inline constexpr const char* kCompareHint =
    "to store only the differences that each run finds, add --compare";

struct SourceTable {
  std::string name;  ///< It is quoted for SQL.
  RowFormat format;
  // The rest is set only for PostgreSQL.
  std::uint32_t id = 0;
  /// It hashes the columns, files and partitions. Whatever changes rows without a trace in the log
  /// of changes also changes one of those.
  std::uint64_t layout = 0;
  std::set<std::uint32_t> partitions = {};
  char kind = '\0';  ///< This is pg_class.relkind.
  bool is_readable = true;
  /// Publishing the table would miss rows, or would make the application's UPDATE and DELETE fail.
  std::optional<Error> obstacle = {};
  std::string generated = {};      ///< This names the columns that are left out.
  std::string full_identity = {};  ///< This SQL makes updates carry their large values.
};

/// Never returns 0.
[[nodiscard]] std::uint64_t hash_of_rows(const Database::Rows& rows);

class TableSource {
 public:
  /// Borrows `options`.
  explicit TableSource(const CaptureOptions& options) : options_(options) {}

  /// Connects. Returns a name of the database that tells it from others, without a password.
  [[nodiscard]] Result<std::string> open();
  [[nodiscard]] Database& db() const { return *db_; }
  [[nodiscard]] bool is_postgres() const { return is_postgres_url(options_.database); }

  /// Fails if there is no such table, or if it has no key.
  [[nodiscard]] Result<SourceTable> describe(const std::string& given);
  /// `type` and `modifier` are PostgreSQL's numbers for the column's type.
  [[nodiscard]] Result<RowColumn> column(std::string_view name, std::uint32_t type,
                                         std::int32_t modifier, bool is_key);

  /// Begins a transaction in which all scans see the same rows. `exported` names the snapshot of a
  /// slot, or is empty. The tables cannot be altered from then on.
  [[nodiscard]] Result<void> begin_snapshot(const std::string& exported,
                                            const std::vector<SourceTable>& tables);
  [[nodiscard]] Result<void> end_snapshot();
  [[nodiscard]] Result<void> scan(const SourceTable& table, const TableTopic::OnRow& on_row);

 private:
  [[nodiscard]] Result<void> describe_postgres(SourceTable& table);

  const CaptureOptions& options_;
  std::unique_ptr<Database> db_;
  std::map<std::uint32_t, RowColumn> types_;
};

}  // namespace spool
