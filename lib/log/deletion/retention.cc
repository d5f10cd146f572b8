#include "log/deletion/retention.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <numeric>
#include <vector>

#include "base/sum.h"
#include "log/appender.h"
#include "log/batch_reader.h"
#include "log/checkpoint.h"
#include "log/cursor.h"
#include "log/deletion/expiry.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/retention_check.h"
#include "log/deletion/tiered_retention.h"
#include "log/find_batch.h"
#include "log/segment.h"
#include "log/swap.h"

namespace spool {

namespace {

constexpr std::int64_t kSegmentsAim = 40;
constexpr std::int64_t kSegmentBytesMin = std::int64_t{64} << 10;
constexpr std::int64_t kSpansAim = 10;
constexpr std::int64_t kSegmentMsMin = 60'000;
constexpr std::size_t kRetentionChunk = std::size_t{1} << 17;

/// A segment as it was when it was judged.
struct Judged {
  Offset base;
  FileStat log;
};

/// The greatest time of a record in [from, to) of the file, or the first one that is not below
/// `cutoff`; nullopt where there is no record. What does not read decides nothing.
Result<std::optional<TimestampMs>> newest_in(const LogEnv& env, const std::shared_ptr<File>& log,
                                             Offset base, std::int64_t from, std::int64_t to,
                                             TimestampMs cutoff) {
  std::optional<TimestampMs> newest;
  BatchReader reader(log, from, kRetentionChunk);
  while (reader.position() < to && newest < cutoff) {
    TRY(env.go_on());
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item == BatchReader::Item::kEnd) break;
    if (item == BatchReader::Item::kBatch) {
      const BatchHeader& h = reader.view().header;
      if (h.count > 0) newest = std::max(newest, std::optional(h.max_timestamp));
      continue;
    }
    TRY_ASSIGN(const auto found, find_behind(*log, reader.position(), {base}, true));
    if (!found) break;
    reader.seek(found->position);
  }
  return newest;
}

/// Of a segment. Looks at the end first, where the newest is as a rule.
Result<std::optional<TimestampMs>> newest_of(const LogEnv& env, const PartitionPlace& place,
                                             Offset base, const std::shared_ptr<File>& log,
                                             TimestampMs cutoff) {
  constexpr std::int64_t kEnd = std::numeric_limits<std::int64_t>::max();
  const std::int64_t last = position_for(env.fs, place.dir, base, *log, Offset(kEnd));
  TRY_ASSIGN(const auto at_end, newest_in(env, log, base, last, kEnd, cutoff));
  if (at_end >= cutoff) return at_end;
  TRY_ASSIGN(const auto before, newest_in(env, log, base, 0, last, cutoff));
  return std::max(before, at_end);
}

/// Whether a segment is older than `cutoff`, given the result of newest_of().
Result<bool> is_older(File& log, const Result<std::optional<TimestampMs>>& newest,
                      TimestampMs cutoff) {
  if (!newest && newest.error().code != Errc::kUnsupported) return fail(newest.error());
  if (newest && !*newest) return true;
  if (newest && **newest >= TimestampMs(0)) return **newest < cutoff;
  TRY_ASSIGN(const FileStat st, log.stat());
  return st.modified < cutoff;
}

}  // namespace

Result<bool> segment_older(const LogEnv& env, const PartitionPlace& place, Offset base,
                           TimestampMs cutoff) {
  TRY_ASSIGN(const std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, base));
  return is_older(*log, newest_of(env, place, base, log, cutoff), cutoff);
}

Result<bool> segment_expired(const LogEnv& env, const PartitionPlace& place, Offset base,
                             TimestampMs cutoff) {
  TRY_ASSIGN(const std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, base));
  const auto newest = newest_of(env, place, base, log, cutoff);
  if (!newest || !*newest || !is_far_future(**newest, env.clock.now()) ||
      place.config.retention_ms < 0)
    return is_older(*log, newest, cutoff);
  warn_if_expiry_is_held_up(env, place);
  TRY_ASSIGN(const auto start, checkpoint_offset(env, kLogStartCheckpoint, place));
  if (!start || *start <= base) return false;
  TRY_ASSIGN(const WalkEnd end, end_of_segment(env, place, base));
  TRY_ASSIGN(const Offset expired, end_of_expired(env, place, *start, end.next_offset, cutoff));
  return expired >= end.next_offset && !end.bytes_left;
}

namespace {

/// The segments from the first on that are too old; the last one is not looked at.
Result<std::vector<Judged>> too_old(const LogEnv& env, const PartitionPlace& place,
                                    const PartitionFiles& files) {
  std::vector<Judged> out;
  const auto cutoff = expiry_cutoff(env, place);
  if (!cutoff) return out;
  for (std::size_t i = 0; i + 1 < files.segments.size(); ++i) {
    const Offset base = files.segments[i];
    TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, base));
    TRY_ASSIGN(const bool older, segment_expired(env, place, base, *cutoff));
    if (!older) break;
    out.push_back({base, log});
  }
  return out;
}

/// Sizes of the .log files of these segments. A broker keeps producer snapshots for the last two,
/// which count too, but never crowd out more than half of the records.
Result<std::vector<std::int64_t>> sizes_of(const LogEnv& env, const PartitionPlace& place,
                                           std::span<const Offset> bases) {
  std::vector<std::int64_t> out;
  for (const Offset base : bases) {
    TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, base));
    out.push_back(log.size);
    if (out.size() + 2 <= bases.size() || place.config.retention_bytes < 0) continue;
    if (const auto snapshot = env.fs.stat(segment_path(place.dir, base, kSnapshotSuffix)))
      out.back() += std::min(snapshot->size, place.config.retention_bytes / 4);
  }
  return out;
}

/// How many of `count` segments may go: a segment ends where the next one begins.
std::size_t agreed_on(std::span<const Offset> bases, std::size_t count, Offset agreed) {
  while (count > 0 && bases[count] > agreed)
    --count;
  return count;
}

/// How many of the first `count` segments pass confirm_expiry().
Result<std::size_t> count_confirmed(const LogEnv& env, const PartitionPlace& place,
                                    std::span<const Offset> bases, std::size_t count,
                                    PlannedExpiry plan) {
  if (count == 0) return count;
  plan.start = bases[count];
  TRY_ASSIGN(const Offset start, confirm_expiry(env, place, plan));
  return agreed_on(bases, count, start);
}

/// How many segments both rules take, of which `aged` are too old.
std::size_t count_expired(const PartitionPlace& place, std::span<const Offset> bases,
                          std::span<const std::int64_t> sizes, std::size_t aged, Offset agreed) {
  const std::size_t large = over_size(sizes.first(sizes.size() - 1), place.config.retention_bytes,
                                      std::max(sizes.back(), place.config.segment_bytes));
  return agreed_on(bases, std::max(aged, large), agreed);
}

/// How many of the segments that were judged are still there as they were, from the first on.
std::size_t still_there(const LogEnv& env, const PartitionPlace& place, const PartitionFiles& files,
                        const std::vector<Judged>& judged) {
  std::size_t count = 0;
  while (count < judged.size() && count + 1 < files.segments.size() &&
         files.segments[count] == judged[count].base) {
    const auto log = stat_segment_log(env.fs, place.dir, judged[count].base);
    if (!log || !log->same_file(judged[count].log)) break;
    ++count;
  }
  return count;
}

}  // namespace

std::size_t over_size(std::span<const std::int64_t> sizes, std::int64_t retention_bytes,
                      std::int64_t growth) {
  if (retention_bytes < 0) return 0;
  std::int64_t left = std::accumulate(sizes.begin(), sizes.end(), std::int64_t{0});
  const std::int64_t most = capped_sum(retention_bytes, retention_bytes / kSizeSlack);
  const std::int64_t small =
      std::max(retention_bytes / kSizeSlack, std::min(kSegmentBytesMin, retention_bytes / 2));
  std::size_t count = 0;
  for (; count < sizes.size(); left -= sizes[count++]) {
    if (left - sizes[count] >= retention_bytes) continue;
    if (left + growth <= most) break;
    if (sizes[count] > small && left - sizes[count] + growth < retention_bytes) break;
  }
  return count;
}

std::int64_t segment_bytes_for(std::int64_t segment_bytes, std::int64_t retention_bytes) {
  if (retention_bytes < 0) return segment_bytes;
  return std::min(segment_bytes, std::max(retention_bytes / kSegmentsAim, kSegmentBytesMin));
}

std::int64_t segment_ms_for(std::int64_t segment_ms, std::int64_t retention_ms) {
  if (retention_ms < 0 || retention_ms >= segment_ms) return segment_ms;
  return std::min(segment_ms, std::max(retention_ms / kSpansAim, kSegmentMsMin));
}

Result<bool> active_segment_older(const LogEnv& env, const PartitionPlace& place,
                                  std::int64_t age_ms) {
  const TimestampMs now = env.clock.now();
  if (age_ms < 0 || now.value() < age_ms) return false;
  const auto files = list_partition(env.fs, place.dir);
  if (!files && files.error().code == Errc::kNotFound) return false;
  if (!files) return fail(files.error());
  if (files->segments.empty()) return false;
  TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, files->segments.back()));
  if (log.size == 0) return false;
  // A timestamp in the future must not keep the segment from being offloaded.
  if (place.config.tier.uploads && log.modified < now - age_ms) return true;
  return segment_expired(env, place, files->segments.back(), now - age_ms);
}

Result<void> end_if_expired(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const bool older, active_segment_older(env, place, place.config.idle_roll_ms()));
  return older ? Appender(env, place).end_segment() : Result<void>();
}

Result<Expired> expire_by_size(const LogEnv& env, const PartitionPlace& place, std::int64_t growth,
                               Offset agreed) {
  Expired out;
  if (place.config.retention_bytes < 0 || agreed == kNoneAgreed) return out;
  TRY_ASSIGN(const bool tiered, has_remote_tier(env, place));
  if (tiered) return out;  // left to expire(), which may take the `topics` lock
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  if (files.unfinished_swap) return out;  // whoever opens the partition next finishes it
  const std::span bases(files.segments);
  TRY_ASSIGN(const auto sizes, sizes_of(env, place, bases));
  const std::size_t large =
      over_size(sizes, place.config.retention_bytes, std::max(growth, place.config.segment_bytes));
  // The last one stays until there is another one: its name is what keeps the log end.
  const std::size_t planned = agreed_on(bases, std::min(large, sizes.size() - 1), agreed);
  TRY_ASSIGN(const std::size_t count,
             count_confirmed(env, place, bases, planned, {.batch_bytes = growth}));
  for (std::size_t i = 0; i < count; ++i)
    out.bytes += sizes[i];
  out.segments = static_cast<std::int64_t>(count);
  if (count > 0) TRY(unlink_segments(env, place, bases.first(count)));
  return out;
}

Result<Expired> expire(const LogEnv& env, const PartitionPlace& place, Offset agreed) {
  Expired out;
  if (place.config.retention_ms < 0 && place.config.retention_bytes < 0 &&
      !place.config.tier.enabled)
    return out;
  TRY_ASSIGN(const bool tiered, has_remote_tier(env, place));
  if (tiered) return expire_tiered(env, place, agreed);
  if (agreed == kNoneAgreed) return out;
  auto looked = list_partition(env.fs, place.dir);
  if (!looked && looked.error().code == Errc::kNotFound) return out;
  if (!looked) return fail(looked.error());
  auto old = too_old(env, place, *looked);
  // Somebody else was faster: what he left is looked at the next time.
  if (!old && old.error().code == Errc::kNotFound) old = std::vector<Judged>();
  if (!old) return fail(old.error());
  TRY_ASSIGN(const std::size_t confirmed,
             count_confirmed(env, place, looked->segments, old->size(), {}));
  old->resize(confirmed);

  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  TRY_ASSIGN(PartitionFiles files, list_partition(env.fs, place.dir));
  if (files.unfinished_swap) {
    TRY(finish_swaps(env, place));
    TRY_ASSIGN(files, list_partition(env.fs, place.dir));
  }
  if (files.segments.size() < 2) return out;
  const std::span bases(files.segments);
  TRY_ASSIGN(const auto sizes, sizes_of(env, place, bases));
  const std::size_t aged = still_there(env, place, files, *old);
  const std::size_t planned = count_expired(place, bases, sizes, aged, agreed);
  TRY_ASSIGN(const std::size_t count,
             count_confirmed(env, place, bases, planned, {.confirmed_old = bases[aged]}));
  for (std::size_t i = 0; i < count; ++i)
    out.bytes += sizes[i];
  out.segments = static_cast<std::int64_t>(count);
  TRY(remove_segments(env, place, bases.first(count)));
  // Also where the size rule went before, when the disk may have been full.
  TRY(cut_epochs(env, place, bases[count]));
  return out;
}

Result<Offset> expired_below(const LogEnv& env, const PartitionPlace& place, Offset agreed) {
  if ((place.config.retention_ms < 0 && place.config.retention_bytes < 0) ||
      !env.fs.stat(place.dir))
    return Offset(0);
  TRY_ASSIGN(const bool tiered, has_remote_tier(env, place));
  if (tiered) return expired_below_tiered(env, place, agreed);
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  if (files.segments.size() < 2) return Offset(0);
  TRY_ASSIGN(const auto old, too_old(env, place, files));
  TRY_ASSIGN(const auto sizes, sizes_of(env, place, files.segments));
  const std::size_t count = count_expired(place, files.segments, sizes, old.size(), agreed);
  return count == 0 ? Offset(0) : files.segments[count];
}

}  // namespace spool
