#pragma once
/// The rows of `spool_state` that belong to one table. They have the keys and values of a state
/// topic, except that all spellings of a key share one row.

#include <map>
#include <unordered_set>

#include "engine/databases/database.h"
#include "engine/stages/totals/aggregator.h"

namespace spool {

inline constexpr const char* kCreateState =
    "create table if not exists spool_state (target text, name text, state text not null, "
    "primary key (target, name))";

/// For each batch, call read_job(), ask() or ask_all(), load(), and then write() and finish().
class StateRows {
 public:
  enum class Use : std::uint8_t {
    kStore,    ///< All calls need an open transaction.
    kPreview,  ///< What it writes stays in memory, and hides the database's rows.
    kScratch,  ///< The same, and it does not read the database.
  };
  /// Borrows `db` and `table`. With `has_parts`, the keys have several parts.
  StateRows(Database& db, const SqlTable& table, bool has_parts)
      : db_(db), table_(table), has_parts_(has_parts) {}

  Use use = Use::kStore;

  /// Returns the text of the SavedJob, or an empty string. It locks that row, so the batches of two
  /// workers follow each other.
  [[nodiscard]] Result<std::string> read_job();
  [[nodiscard]] Result<void> ask(std::int64_t start, std::string_view key);
  [[nodiscard]] Result<void> ask_all();
  /// Gives `states` the rows that were asked for. Returns false if one is damaged.
  [[nodiscard]] Result<bool> load(Aggregator& states);
  /// Takes what Aggregator::save() gives, or the job.
  void write(std::string_view name, std::optional<std::string_view> state);
  /// Waits for the writes, and returns their first error.
  [[nodiscard]] Result<void> finish();

  /// Returns whether the table should have a row for one of these totals.
  [[nodiscard]] Result<bool> has_stored_total();
  [[nodiscard]] Result<void> delete_all();

 private:
  [[nodiscard]] Result<void> select(const std::string& sql, std::string_view name);

  Database& db_;
  const SqlTable& table_;
  const bool has_parts_;
  std::unordered_set<std::string> asked_;
  std::map<std::string, std::optional<std::string>, std::less<>> previewed_;
  std::string name_;  ///< It is scratch space.
  Result<void> written_;
};

}  // namespace spool
