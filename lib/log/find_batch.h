#pragma once
/// Finds at which batch a log goes on behind damage. Readers, recovery, verify and repair all ask
/// here, so that they agree on what is lost.

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>

#include "log/batch_reader.h"

namespace spool {

/// What counts as a batch of the log behind damage: one with offsets in [due, limit).
struct Sought {
  Offset due;          ///< what should stand at the damage
  bool dense = false;  ///< just that should, and offsets have no gaps
  Offset limit{std::numeric_limits<std::int64_t>::max()};  ///< where the next segment begins
};

/// At `at` there is no whole batch, or one that does not belong there: gives the whole batch at
/// which the log goes on; nullopt when nothing follows, and `at` may be a torn tail.
///
/// - A batch within the bytes that the damaged one takes by its header may be stored in a record of
///   it. It is believed if the CRC says that the length is wrong; with `was_on_disk` (there never
///   was a torn tail here) also where nothing else is found.
/// - Where offsets are missing in front of what is found, it may itself be out of place: a copy
///   that was written to a wrong block. What stands in the next MiB tells: the log goes on with
///   those batches that together hold most and whose offsets ascend.
/// - In a dense log it may be the batch at `at`, when bytes in front of it are missing; in others
///   too for who gives `ordered_to`. That becomes where the look ahead ended, if all up to there
///   was whole and did ascend.
[[nodiscard]] Result<std::optional<FoundBatch>> find_behind(File& file, std::int64_t at,
                                                            const Sought& sought, bool was_on_disk,
                                                            std::int64_t* ordered_to = nullptr);

/// Whether the bytes from `at` to the end of the file are only the beginning of a batch, as in a
/// copy taken during a write. False for a batch that is all there and damaged.
[[nodiscard]] Result<bool> is_incomplete_batch(File& file, std::int64_t at);

/// Whether [from, to) has zeros such as a power cut leaves where a write did not reach the disk:
/// in place of a batch's offset and length, or next to a sector boundary.
[[nodiscard]] Result<bool> has_hole(File& file, std::int64_t from, std::int64_t to);

/// A base offset is outside of the batch's CRC, and one that a flipped bit made greater looks as if
/// there was a gap in front of it. Whether that is so with a whole batch that ends at `end`, where
/// `due` was due: then the batch behind it has a lesser offset, with room for this one before it.
/// `ahead`: what was read already from `end` on. False where nothing can be read there.
[[nodiscard]] bool offset_grown(const std::shared_ptr<File>& file, const BatchHeader& header,
                                std::int64_t end, Offset due, Bytes ahead = {});

}  // namespace spool
