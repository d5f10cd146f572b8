#pragma once
/// Frees the deleted front of a segment: the batches that stay are copied to new segments, called
/// pieces, which replace it. Only for a partition of ours without a remote tier or a broker.

#include <optional>
#include <vector>

#include "log/place.h"

namespace spool {

struct SegmentCut {
  Offset base;                ///< of the segment
  std::optional<Offset> end;  ///< the base of the next segment; unset for the active one
  std::int64_t position = 0;  ///< of the first batch that stays, and so the bytes to be freed
  Offset first;               ///< the base of the first piece
};

struct SegmentPiece {
  Offset base;
  std::int64_t position = 0;  ///< in the segment that is cut
  std::int64_t bytes = 0;
  TimestampMs first_batch_time = kNoTimestamp;
  std::optional<TimestampMs> newest = {};  ///< unset without records
};

/// The cut for a log that starts at `start`; nullopt if it would free less than 64 KiB, or less
/// than a sixteenth of what it copies. Takes no lock.
[[nodiscard]] Result<std::optional<SegmentCut>> plan_cut(const LogEnv& env,
                                                         const PartitionPlace& place, Offset start);

/// At least one piece. Reads all that stays: Errc::kCorrupt if any of it is damaged.
[[nodiscard]] Result<std::vector<SegmentPiece>> plan_pieces(const LogEnv& env,
                                                            const PartitionPlace& place,
                                                            const SegmentCut& cut,
                                                            std::int64_t piece_bytes);

/// Returns the bytes freed, durably. Earlier segments must be gone. If the disk has no room for the
/// copy, the deleted bytes are released first; a crash then leaves them as damage until the next
/// call. Takes the `compact` lock and the append lock.
[[nodiscard]] Result<std::int64_t> cut_segment(const LogEnv& env, const PartitionPlace& place,
                                               Offset start);

/// For a roll that must delete nothing: an appender applies retention.bytes whenever it rolls.
[[nodiscard]] PartitionPlace without_retention(PartitionPlace place);

}  // namespace spool
