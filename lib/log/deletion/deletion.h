#pragma once
/// The one plan for deleting the front of a partition. trim, alter and compact choose a new log
/// start offset, plan_deletion() says what follows from it, and apply_deletion() does that.
///
/// 1. Planning takes no lock and writes nothing.
/// 2. Applying deletes no record at or after the planned offset, whatever the topic's limits.
/// 3. The plan for retention extends what routine retention deletes (retention.h), by its rules.

#include <optional>

#include "log/deletion/trim.h"

namespace spool {

/// Records as a consumer sees them: without markers, aborted records and gaps. The records of an
/// open transaction count.
struct RecordCount {
  std::int64_t value = 0;
  bool exact = true;  ///< otherwise an upper bound

  /// For offsets that could not be read.
  void add_unread(std::int64_t offsets) {
    if (offsets > 0) *this += {.value = offsets, .exact = false};
  }
  void operator+=(const RecordCount& other) {
    value += other.value;
    exact = exact && other.exact;
  }
};

/// Whether a count may take long, as it can where records come over the network.
enum class CountEffort : std::uint8_t { kBounded, kComplete };

/// Of the offsets [from, to). Damaged ones stay unread, and with a bounded effort so do offloaded
/// ones. Fails only if cancelled.
[[nodiscard]] Result<RecordCount> count_records(const LogEnv& env, const PartitionPlace& place,
                                                Offset from, Offset to,
                                                CountEffort effort = CountEffort::kBounded);

/// How far retention goes into the oldest segment that it cannot delete whole.
enum class RetentionReach : std::uint8_t {
  kWholeSegments,    ///< as a producer or a broker
  kCutBySize,        ///< to retention.bytes
  kCutBySizeAndAge,  ///< also to the first record that is not older than retention.ms
};

/// As plan_trim(), and `bytes` includes the front of a segment that is cut.
[[nodiscard]] Result<TrimResult> plan_deletion(const LogEnv& env, const PartitionPlace& place,
                                               Offset start, TrimBelowStart below);

/// The plan for the limits of `place`. A tiered partition, or one that Kafka created, loses whole
/// segments only.
[[nodiscard]] Result<TrimResult> plan_retention(const LogEnv& env, const PartitionPlace& place,
                                                RetentionReach reach);

/// Where routine retention by size moves the log start after apply_deletion() up to `start`. A cut
/// leaves small segments, of which it may take more than it could before.
[[nodiscard]] Result<Offset> start_after_cut(const LogEnv& env, const PartitionPlace& place,
                                             Offset start);

struct AppliedDeletion {
  TrimResult done;
  /// The records are deleted, but their part of a segment could not be freed.
  std::optional<Error> not_freed = {};
};

/// Durable on return, also on a full disk. Fails as trim_partition() does.
[[nodiscard]] Result<AppliedDeletion> apply_deletion(const LogEnv& env, const PartitionPlace& place,
                                                     Offset start, TrimBelowStart below);

/// The part of that which a broker does: trim_partition(), which on a full disk empties files that
/// are only hints, to make room for the log start offset.
[[nodiscard]] Result<TrimResult> trim_making_room(const LogEnv& env, const PartitionPlace& place,
                                                  Offset start, TrimBelowStart below);

}  // namespace spool
