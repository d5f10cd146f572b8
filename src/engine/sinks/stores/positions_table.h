#pragma once
/// Reads and writes the table spool_positions, which holds the positions of all jobs of --to-table
/// in a database. spool-formats(5) describes it.

#include "engine/sinks/stores/row_writer.h"

namespace spool {

inline constexpr const char* kCreatePositions =
    "create table if not exists spool_positions (job text, target text, topic text, part integer, "
    "next bigint not null, topic_id text not null, witness text not null, "
    "appended integer not null default 0, other_keys integer not null default 0, "
    "primary key (job, target, topic, part))";

/// The rows for one target. Borrows the database and the table. Only read() works
/// outside a transaction.
class PositionsTable {
 public:
  PositionsTable(Database& db, const SqlTable& target) : db_(db), target_(target) {}

  [[nodiscard]] Result<std::vector<StorePosition>> read();
  /// What all positions of one job say.
  struct JobFacts {
    bool has_other_keys = false;
    bool has_appended = false;
    bool is_of_other_table = false;  ///< The job has stored records, but the target had another id.
  };
  /// Only the positions in `topics`, which the run reads, say whether the table is another one.
  [[nodiscard]] Result<JobFacts> facts_of(const std::string& job,
                                          std::span<const std::string> topics);
  /// Fails with Errc::kConflict unless each position is the expected one. That also locks them.
  [[nodiscard]] Result<void> move(PositionMoves moves);
  /// Adds `history` to the positions that have moved.
  [[nodiscard]] Result<void> remember(PositionMoves moves, RowHistory history);
  /// Returns whether the positions under another name have the id of this table.
  [[nodiscard]] Result<bool> was_named(std::string_view former) const;
  /// Gives the positions of one job to another, which has none.
  [[nodiscard]] Result<void> rename(const std::string& from, const std::string& to);
  /// For a target without rows: clears the history of all jobs, or deletes their whole `positions`.
  [[nodiscard]] Result<void> forget(bool positions);

 private:
  Database& db_;
  const SqlTable& target_;
};

}  // namespace spool
