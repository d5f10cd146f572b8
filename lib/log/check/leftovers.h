#pragma once
/// Cleans up segments that overlap, as they do after a log directory was copied over an older copy
/// of itself: the segments that compaction has merged then lie beside the merged one. log/overlap.h
/// finds the outer segment, which reaches past the base offsets of others. Each segment that begins
/// within it is a leftover.
///
/// A leftover is never deleted. It is set aside by renaming it, and only if it is redundant: the
/// outer segment is intact at the leftover's offsets, and has the same batches apart from what
/// compaction has removed.
///
/// Invariant: every record that a reader could get before a step can be read after it. The caller
/// of a function that writes must hold the partition's append lock.

#include <span>
#include <string>
#include <vector>

#include "log/overlap.h"

namespace spool {

struct LeftoverSegment {
  SegmentOverlap outer;
  Offset base;
  Offset end;              ///< The offset after the leftover's last intact batch.
  Offset next_base;        ///< The base offset of the following segment, or kOffsetMax.
  bool redundant = false;  ///< It can be set aside without losing a record.
};

/// Returns the leftovers of the outer segments that begin below `below`. It reads the overlapping
/// batches to decide which are redundant. The segments that an unfinished compaction swap replaces
/// are not leftovers.
[[nodiscard]] Result<std::vector<LeftoverSegment>> find_leftovers(const LogEnv& env,
                                                                  const PartitionPlace& place,
                                                                  Offset below);

/// Renames a redundant leftover to `spool.bad-*`, removes its indexes, and returns the new path. If
/// it has batches beyond the end of the outer segment, they are first copied to a new segment.
[[nodiscard]] Result<std::string> set_leftover_aside(const LogEnv& env, const PartitionPlace& place,
                                                     const LeftoverSegment& leftover);

/// Prepares for deleting or truncating the outer segment while the leftover stays. Only the outer
/// segment has the batches between the leftover's end and the next segment, so this copies them to
/// a new segment.
[[nodiscard]] Result<void> complete_leftover(const LogEnv& env, const PartitionPlace& place,
                                             const LeftoverSegment& leftover);

/// Sets all redundant leftovers aside, reports each as an event, and returns the other leftovers.
/// Does nothing if `place.dense` says that the log was never compacted.
[[nodiscard]] Result<std::vector<LeftoverSegment>> set_leftovers_aside(const LogEnv& env,
                                                                       const PartitionPlace& place);

/// Calls set_leftovers_aside(), and fails with Errc::kCorrupt if a leftover remains. Call it before
/// merging segments.
[[nodiscard]] Result<void> require_no_leftovers(const LogEnv& env, const PartitionPlace& place);

/// Returns the first unused path `spool.bad-NAME-N` in the partition's folder, counting N from 1.
[[nodiscard]] Result<std::string> free_bad_path(const LogEnv& env, const PartitionPlace& place,
                                                const std::string& name);

}  // namespace spool
