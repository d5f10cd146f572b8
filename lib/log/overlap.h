#pragma once
/// Finds local segments that reach past the base offset of the next one. Copying a directory over
/// an older copy causes that: the segments that compaction has merged stay beside the merged one.
///
/// Invariant: an offset is read from the first segment that reaches past it. That is also right
/// during a compaction swap, so an overlap is no error for a reader. Nothing here takes a lock.

#include <optional>
#include <span>
#include <vector>

#include "log/place.h"
#include "record/batch.h"

namespace spool {

/// The outer segment of an overlap. The inner ones are those that begin within it.
struct SegmentOverlap {
  Offset base;
  Offset end;
  [[nodiscard]] bool has_inner(Offset other) const { return other > base && other < end; }
};

/// The outer segments among `bases` that begin below `below`, ascending. Reads the last batch
/// headers of each, except where this process has already found no overlap in the same listing.
[[nodiscard]] Result<std::vector<SegmentOverlap>> find_overlaps(const LogEnv& env,
                                                                const PartitionPlace& place,
                                                                std::span<const Offset> bases,
                                                                Offset below);

/// The first segment that begins below `below` and is an outer one that holds `offset`.
[[nodiscard]] Result<std::optional<SegmentOverlap>> find_outer_segment(
    const LogEnv& env, const PartitionPlace& place, std::span<const Offset> bases, Offset below,
    Offset offset);

/// Whether `later` is the batch `earlier`, or what compaction can leave of it.
[[nodiscard]] bool is_same_or_compacted(const BatchHeader& earlier, const BatchHeader& later);

}  // namespace spool
