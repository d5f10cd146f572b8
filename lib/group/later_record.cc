#include "group/later_record.h"

#include <algorithm>

#include <fmt/format.h>

#include "log/cursor.h"
#include "log/segment.h"

namespace spool {

std::string later_record_warning(const LogEnv& env, const PartitionPlace& place,
                                 const std::string& group, const OffsetValue& commit) {
  constexpr std::size_t kOneBatchChunkBytes = std::size_t{8} << 10;
  constexpr std::int64_t kFileTimeLagMs = 2000;
  const auto files = list_partition(env.fs, place.dir);
  if (!files || commit.commit_time <= TimestampMs(0)) return {};
  const auto next = std::ranges::lower_bound(files->segments, commit.offset);
  if (next == files->segments.begin()) return {};
  const auto segment = stat_segment_log(env.fs, place.dir, next[-1]);
  // A timestamp after the last write to the segment is not the time of an append.
  const TimestampMs written = segment ? segment->modified + kFileTimeLagMs : kNoTimestamp;
  if (written <= commit.commit_time) return {};
  Cursor cursor(env, place, commit.offset - 1, kOneBatchChunkBytes);
  cursor.start_in(next[-1]);
  if (cursor.next() != Cursor::Step::kBatch) return {};
  const BatchHeader& batch = cursor.batch().header;
  if (batch.base_offset >= commit.offset || batch.max_timestamp <= commit.commit_time ||
      batch.max_timestamp > written)
    return {};
  return fmt::format(
      "warning: group '{}' committed offset {} of {} before the record below it was made; unless "
      "that producer's clock is ahead, the log was restored, and the group skips records until "
      "'spool reset-offsets' moves it back",
      group, commit.offset.value(), place.name());
}

}  // namespace spool
