#pragma once
/// Refuses a new job of `consume --to` or replay that would leave outdated rows in a compacted
/// target. A table of --to-table with a primary key is such a target too. There are two such jobs:
///
/// - One filters a compacted topic by value, and keeps its keys. A row that stops matching would
///   stay in the copy, and only the user knows whether that is meant.
/// - One takes new keys from a command that gets one partition at a time. The last record of a key
///   would then be that of the last partition, and not the newest.
///
/// A job that has a position is not checked, so that none stops after an upgrade or a new config.

#include <optional>
#include <span>
#include <string>

#include "backend/producer.h"
#include "engine/options/consume_options.h"

namespace spool {

/// What a job stores in one target. It borrows everything.
struct TableJob {
  const ConsumeOptions& options;
  std::span<const JsonQuery> where;    ///< These are the compiled expressions of --where.
  std::span<const TopicInfo> sources;  ///< They have their configs.
  std::size_t partitions = 0;          ///< The job reads so many partitions of the sources.

  /// Returns whether a compacted target must refuse the job. Otherwise no target needs a look.
  [[nodiscard]] bool may_outdate_rows() const;
  /// Returns the error for a job that may_outdate_rows() in the compacted topic `target`. If the
  /// job would create that topic, `missing` says how. `writing` belongs to the target's producer.
  [[nodiscard]] Error refusal(const std::string& target, const std::optional<TopicSpec>& missing,
                              const ProducerOptions& writing) const;
  /// Returns that error for a table of --to-table that has a primary key.
  [[nodiscard]] Error table_refusal(const std::string& table) const;
};

/// Returns whether the job's command must get its backlog in timestamp order, and can.
[[nodiscard]] inline bool feeds_command_by_time(const ProgramOptions& options) {
  return options.shape.key_from && (options.pipes_all() || options.streams());
}

}  // namespace spool
