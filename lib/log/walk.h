#pragma once
/// Walks one segment batch by batch, holds the offsets to the rules of the log, and tells rot
/// (whole batches follow) from an end that is not there yet or torn.

#include <functional>
#include <optional>

#include "log/batch_reader.h"

namespace spool {

struct WalkRules {
  bool dense = false;     ///< a base offset other than the previous end is a bad batch too
  bool pass_rot = false;  ///< go on behind damage that whole batches follow
  Offset rot_below{-1};   ///< below it all was on disk: damage is rot, never a torn tail
  /// Asked at the first gap, where `dense`: whether that still holds. May be empty: it does.
  std::function<bool()> still_dense = {};
  bool stop_at_holes = false;  ///< despite `pass_rot`, unless below `rot_below`
};

/// Bytes that do not read, and what follows them.
struct Rot {
  std::int64_t position = 0;
  Offset first;  ///< first offset that does not read
  FoundBatch behind;
};

struct WalkEnd {
  std::int64_t size = 0;  ///< behind the last whole batch that counts
  Offset next_offset;
  bool bytes_left = false;  ///< bytes follow that are no whole batch
};

/// Offsets of a segment span less than this: indexes hold them as int32. The base offset is outside
/// of a batch's CRC, and this tells one that a power cut has garbled from a gap.
inline constexpr std::int64_t kSegmentOffsets = std::int64_t{1} << 31;

/// Whether `header` may stand where `expected` is due, in the same segment.
[[nodiscard]] inline bool offset_fits(const BatchHeader& header, std::optional<Offset> expected,
                                      bool dense) {
  if (!expected) return true;
  if (dense || header.base_offset < *expected) return header.base_offset == *expected;
  return header.base_offset - *expected < kSegmentOffsets;
}

/// From reader.position() to the end. `expected` is the offset due there, where it is known;
/// `next_offset` is what WalkEnd says when there is no batch at all. Callbacks may be empty.
[[nodiscard]] Result<WalkEnd> walk_segment(
    BatchReader& reader, std::optional<Offset> expected, Offset next_offset, const WalkRules& rules,
    const std::function<Result<void>(std::int64_t position, const BatchView&)>& on_batch,
    const std::function<void(const Rot&)>& on_rot);

}  // namespace spool
