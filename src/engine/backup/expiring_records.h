#pragma once
/// Finds the records of a backup that retention, compaction or a trim deletes, of which it may have
/// the only other copy.

#include <optional>
#include <string>

#include "engine/backup/manifest.h"
#include "engine/backup/snapshot.h"

namespace spool::backup {

inline constexpr const char* kConfigsFile = "spool.configs";

/// The topic with the retention defaults of its broker: those that the broker was started with, as
/// `manifest` lists them, and the dynamic ones among `files`.
[[nodiscard]] TopicInfo with_broker_limits(TopicInfo topic, const Manifest& manifest,
                                           const SmallFiles& files);

struct LimitComparison {
  Store& backup;
  const TopicInfo& saved;  ///< in `backup`, with its broker's limits
  Store& source;
  const TopicInfo& topic;  ///< in `source`, with its broker's limits
  /// The last run kept the copy. Raising a limit again does not bring back what it has deleted.
  bool was_kept = false;
};

struct LoweredLimit {
  std::string loss;    ///< completes "topic T ..."
  std::string remedy;  ///< empty if the source has deleted some of the records already
};

/// Whether the source deletes records of the backup that its earlier limits would keep. Only one
/// run sees both limits, so records that the source has yet to delete count too.
[[nodiscard]] std::optional<LoweredLimit> find_lowered_limit(const LimitComparison& topics);

/// Whether the source has begun to compact a topic of which the backup has records.
[[nodiscard]] std::optional<LoweredLimit> find_new_compaction(const LimitComparison& topics);

/// Whether a trim has removed all of the backup's records from the source, including some that
/// retention would have kept and that no group has read.
[[nodiscard]] std::optional<LoweredLimit> find_total_trim(const LimitComparison& topics);

/// Of the records in `backup` that have already expired when `topic` is restored.
[[nodiscard]] std::optional<Diagnostic> expired_records_warning(Store& backup,
                                                                const Manifest& manifest,
                                                                const SmallFiles& files,
                                                                const TopicInfo& topic);

}  // namespace spool::backup
