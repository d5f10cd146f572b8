#pragma once
/// Compaction of one partition: of each key the newest record stays (compact_filter.h).
///
/// A run takes as many passes as the keys need memory for. Each pass reads what was not compacted
/// yet until the map of keys is full, then rewrites all segments up to there, group by group
/// (compact_segment.h): neighbours that fit into one segment become one. A group is swapped in
/// under the append byte, by renames (swap.h): readers that have an old segment open go on in it,
/// and whoever is killed leaves the old or the new one. The segment that is appended to, what is
/// behind the last stable offset and what is younger than the minimum lag is never touched.
///
/// Byte `compact T P` is held for the whole run, the directory's lock for each swap; in a
/// directory that a broker wrote, whose start would throw half-written files away, for the whole
/// run too.

#include <cstdint>
#include <functional>

#include "base/result.h"
#include "log/compaction/compact_segment.h"
#include "log/place.h"
#include "log/segment.h"

namespace spool {

/// Kafka's configs of the same names.
struct CompactRules {
  std::int64_t delete_retention_ms = std::int64_t{24} * 3600 * 1000;
  std::int64_t min_lag_ms = 0;
  std::int64_t max_lag_ms = 0x7fffffffffffffff;
  double min_dirty_ratio = 0.5;
  /// How long a producer's last batch stays.
  ProducerExpiry producers = {.latest_kept = 0, .idempotent_max = SIZE_MAX};
  std::size_t map_bytes = std::size_t{16} << 20;
  /// Of a replica: tombstones and markers go only below this offset. The others may have removed
  /// them already, so compaction is due until it has got there.
  std::optional<Offset> purge_below = {};
  /// Of a replica: segments that reach beyond it may be truncated yet, so they supersede nothing.
  std::optional<Offset> high_watermark = {};
  /// Tombstones stay and get no delete horizon, so delete_retention_ms applies only to markers.
  bool keeps_tombstones = false;
};

/// What a run would find.
struct CompactPlan {
  PartitionFiles files;
  Offset log_start;
  Offset log_end;
  Offset dirty_from;  ///< the first offset that was not compacted yet
  Offset upto;        ///< and the first that may not be
  std::int64_t clean_bytes = 0;
  std::int64_t dirty_bytes = 0;
  bool lag_passed = false;  ///< the oldest dirty record is older than max.compaction.lag.ms

  [[nodiscard]] double dirty_ratio() const {
    const std::int64_t all = clean_bytes + dirty_bytes;
    return all == 0 ? 0 : static_cast<double>(dirty_bytes) / static_cast<double>(all);
  }
  /// Whether a broker would compact it now.
  [[nodiscard]] bool due(const CompactRules& rules) const {
    return dirty_bytes > 0 &&
           (lag_passed || dirty_ratio() > rules.min_dirty_ratio || rules.purge_below > dirty_from);
  }
};

/// Takes no lock, writes nothing. `compacted_to`: known to the caller, and not noted yet.
[[nodiscard]] Result<CompactPlan> plan_compaction(const LogEnv& env, const PartitionPlace& place,
                                                  const CompactRules& rules,
                                                  Offset compacted_to = Offset(0));

struct Compacted {
  std::int64_t passes = 0;
  std::int64_t segments_before = 0;  ///< of those that were rewritten
  std::int64_t segments_after = 0;
  std::int64_t bytes_before = 0;
  std::int64_t bytes_after = 0;
  std::int64_t records_removed = 0;
  std::int64_t visible_removed = 0;  ///< of those, the ones that a consumer saw
  std::int64_t keyless_removed = 0;  ///< of the visible ones
  std::int64_t new_tombstones = 0;   ///< of a prediction: they stay for delete.retention.ms
  Offset reached{0};                 ///< no aborted record is left below it
  Offset purge_wanted{0};  ///< after the last expired tombstone or marker that had to stay
};

struct CompactOptions {
  /// Only while the plan says so, and not beside another run; else always, after that other run.
  bool when_due = false;
  bool end_segment = false;  ///< the segment that is appended to is ended first
  /// Told of bytes that were read, and how many will be in this pass.
  std::function<void(std::int64_t done, std::int64_t total)> progress = {};
};

/// Durable on return. Errc::kConflict when a broker or a server has the directory, or the
/// partition's segments keep changing under it; Errc::kCorrupt where something does not read, with
/// what was done before left done; Errc::kDeleted when the topic was deleted or made again;
/// Errc::kCancelled when the environment's `stop` says so.
[[nodiscard]] Result<Compacted> compact(const LogEnv& env, const PartitionPlace& place,
                                        const CompactRules& rules, const CompactOptions& options);

/// The bytes and the visible and keyless records of compact(), after apply_deletion() up to
/// `log_start`. The bytes can differ a little where a compressed batch gets a delete horizon, or
/// the keys need several passes. Takes no lock, writes nothing.
[[nodiscard]] Result<Compacted> predict_compaction(const LogEnv& env, const PartitionPlace& place,
                                                   const CompactRules& rules,
                                                   const CompactOptions& options, Offset log_start);

}  // namespace spool
