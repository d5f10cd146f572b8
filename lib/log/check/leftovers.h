#pragma once
/// Resolves the overlaps of log/overlap.h. A leftover is an inner segment. It is renamed, never
/// deleted, and only if the outer segment is intact at its offsets and agrees with it.
///
/// Invariant: every record that a reader could get before a step can be read after it. All calls
/// that write need the append lock.

#include <span>
#include <string>
#include <vector>

#include "log/overlap.h"

namespace spool {

struct LeftoverSegment {
  SegmentOverlap outer;
  Offset base;
  Offset end;              ///< of its last intact batch
  Offset next_base;        ///< of the following segment, or kOffsetMax
  bool redundant = false;  ///< below outer.end, the outer segment can replace it
};

/// Those of the outer segments that begin below `below`. Reads the overlapping parts. The segments
/// that an unfinished compaction swap replaces are not leftovers.
[[nodiscard]] Result<std::vector<LeftoverSegment>> find_leftovers(const LogEnv& env,
                                                                  const PartitionPlace& place,
                                                                  Offset below);

/// Renames a redundant leftover to `spool.bad-*`, and returns that path. Its batches beyond the
/// outer segment become a segment of their own first.
[[nodiscard]] Result<std::string> set_leftover_aside(const LogEnv& env, const PartitionPlace& place,
                                                     const LeftoverSegment& leftover);

/// For a leftover that stays while its outer segment is deleted or truncated: the batches between
/// it and the next segment become a segment of their own.
[[nodiscard]] Result<void> complete_leftover(const LogEnv& env, const PartitionPlace& place,
                                             const LeftoverSegment& leftover);

/// Sets the redundant leftovers of a log that may have gaps aside, each with a notice. Returns the
/// others.
[[nodiscard]] Result<std::vector<LeftoverSegment>> set_leftovers_aside(const LogEnv& env,
                                                                       const PartitionPlace& place);

/// The same before segments are merged: Errc::kCorrupt if a leftover stays.
[[nodiscard]] Result<void> require_no_leftovers(const LogEnv& env, const PartitionPlace& place);

/// A path `spool.bad-NAME-N` that no file has.
[[nodiscard]] Result<std::string> free_bad_path(const LogEnv& env, const PartitionPlace& place,
                                                const std::string& name);

}  // namespace spool
