#include "log/lookup.h"

#include <algorithm>

#include "log/checkpoint.h"
#include "log/find_batch.h"
#include "log/index_file.h"
#include "log/overlap.h"
#include "log/recover.h"
#include "log/segment_indexes.h"
#include "log/segment_source.h"
#include "log/segment_times.h"
#include "log/state_file.h"
#include "log/transactions.h"

namespace spool {

namespace {

constexpr std::size_t kLookupChunk = std::size_t{32} << 10;

}  // namespace

Result<WalkEnd> end_of_segment(const LogEnv& env, const PartitionPlace& place, Offset base,
                               Offset promised) {
  TRY_ASSIGN(std::shared_ptr<File> file, open_segment_log(env.fs, place.dir, base));
  BatchReader reader(std::move(file), 0, kLookupChunk);
  seek_by_index(env.fs, place.dir, base, reader, Offset(std::numeric_limits<std::int64_t>::max()));
  const auto expected = reader.position() == 0 ? std::optional(base) : std::nullopt;
  return walk_segment(reader, expected, base,
                      {.dense = place.dense,
                       .pass_rot = true,
                       .rot_below = promised,
                       .still_dense = place.still_dense},
                      [&](std::int64_t, const BatchView&) { return env.go_on(); }, {});
}

namespace {

/// Where the next appender will end a log that nobody has looked at since the machine went down:
/// at the first batch behind `point`, up to which it was on disk, that is not
/// whole; in a `copy`, at the first hole of the last segment. nullopt where it ends before.
Result<std::optional<Offset>> end_after_recovery(const LogEnv& env, const PartitionPlace& place,
                                                 const std::vector<Offset>& segments, Offset point,
                                                 bool copy) {
  auto segment = copy ? segments.end() : std::upper_bound(segments.begin(), segments.end(), point);
  if (segment != segments.begin()) --segment;
  for (;; ++segment) {
    TRY_ASSIGN(std::shared_ptr<File> file, open_segment_log(env.fs, place.dir, *segment));
    const std::int64_t from = *segment < point
                                  ? position_for(env.fs, place.dir, *segment, *file, point - 1)
                                  : std::int64_t{0};
    BatchReader reader(std::move(file), from, kLookupChunk);
    TRY_ASSIGN(const WalkEnd end,
               walk_segment(reader, from == 0 ? std::optional(*segment) : std::nullopt, *segment,
                            {.dense = place.dense,
                             .pass_rot = copy,
                             .rot_below = point,
                             .still_dense = place.still_dense,
                             .stop_at_holes = true},
                            [&](std::int64_t, const BatchView&) { return env.go_on(); }, {}));
    if (end.next_offset < point) {
      // Damage below the recovery point is kept, and its offsets stay taken.
      TRY_ASSIGN(const bool incomplete, is_incomplete_batch(reader.file(), end.size));
      return incomplete || segment + 1 != segments.end() ? std::nullopt : std::optional(point);
    }
    const auto next = segment + 1;
    const bool ends = end.bytes_left || next == segments.end() || *next < end.next_offset ||
                      (*next != end.next_offset && place.dense_now());
    if (ends) return std::optional(end.next_offset);
  }
}

/// The same for any partition of ours. nullopt also where it needs no recovery.
Result<std::optional<Offset>> unrecovered_log_end(const LogEnv& env, const PartitionPlace& place,
                                                  const std::vector<Offset>& segments) {
  if (!place.ours) return std::optional<Offset>();
  TRY_ASSIGN(const FileStat folder, env.fs.stat(place.dir));
  TRY_ASSIGN(const auto state, read_state(env.fs, place.dir));
  TRY_ASSIGN(const std::string boot, env.fs.boot_id());
  if (state && state->same_life(boot, folder)) return std::optional<Offset>();
  return end_after_recovery(env, place, segments, state ? state->trusted_point() : Offset(0),
                            !may_end_at_damage(env, place, state, boot, folder));
}

/// Appends never go before the recovery point, should the log have lost its end.
Offset promised_end(const LogEnv& env, const PartitionPlace& place) {
  if (!place.ours) return Offset(0);
  const auto folder = env.fs.stat(place.dir);
  const auto state = read_state(env.fs, place.dir);
  if (!folder || !state || !*state || !(*state)->same_folder(*folder)) return Offset(0);
  return (*state)->recovery_point;
}

Result<std::unique_ptr<File>> open_in_view(const LogEnv& env, const PartitionPlace& place,
                                           const PartitionView& view, Offset base,
                                           const char* suffix) {
  if (const RemoteSegment* const remote = view.remote_segment(base))
    return open_remote(env, place, *remote, suffix);
  return env.fs.open(segment_path(place.dir, base, suffix), OpenMode::kRead, 0);
}

/// A time entry is a hint; it is believed when the batch that ends at its offset has just that
/// greatest timestamp.
Result<std::optional<Offset>> batch_of(const LogEnv& env, const PartitionPlace& place,
                                       const PartitionView& view, Offset base,
                                       const TimeEntry& entry) {
  Cursor cursor(env, place, entry.offset, kLookupChunk);
  cursor.start_in(base, view.remote);
  const auto step = cursor.next();
  if (!step || *step != Cursor::Step::kBatch) return std::optional<Offset>();
  const BatchHeader& h = cursor.batch().header;
  if (h.last_offset() != entry.offset || h.max_timestamp != entry.timestamp)
    return std::optional<Offset>();
  return std::optional(h.base_offset);
}

}  // namespace

std::vector<Offset> PartitionView::all_segments() const {
  std::vector<Offset> out;
  if (remote)
    for (const RemoteSegment& segment : remote->segments)
      if (segment.end > log_start && segment.base < files.segments.front())
        out.push_back(segment.base);
  out.insert(out.end(), files.segments.begin(), files.segments.end());
  return out;
}

Result<PartitionView> view_partition(const LogEnv& env, const PartitionPlace& place,
                                     const RemoteLogPtr& known) {
  constexpr int kAttempts = 10;
  PartitionView view;
  TRY_ASSIGN(const auto checkpoint, checkpoint_offset(env, kLogStartCheckpoint, place));
  for (int attempt = 0;; ++attempt) {
    auto files = list_partition(env.fs, place.dir);
    if (!files && files.error().code == Errc::kNotFound) return view;
    if (!files) return fail(files.error());
    view.files = std::move(*files);
    const Offset promised = promised_end(env, place);
    view.log_end = promised;
    if (view.files.segments.empty()) return view;
    view.local_start = std::max(view.files.segments.front(), checkpoint.value_or(Offset(0)));
    view.log_start = view.local_start;
    auto end = end_of_segment(env, place, view.files.segments.back(), promised);
    if (!end && end.error().code == Errc::kNotFound && attempt < kAttempts) continue;
    if (!end) return fail(end.error());
    // Not the lesser of the two: the index that the first was found by may be garbled as well.
    if (const auto cut = unrecovered_log_end(env, place, view.files.segments); cut && *cut) {
      view.ends_at_damage = **cut < end->next_offset && **cut >= view.log_start;
      end->next_offset = **cut;
    }
    view.log_end = std::max({end->next_offset, view.log_start, promised});
    if (view.files.segments.back() == Offset(0) && !place.config.tier.enabled) return view;
    TRY_ASSIGN(view.remote, read_remote_log(env, place, known));
    if (!view.remote) return view;
    if (!view.remote->segments.empty() && !place.config.tier.discards)
      view.log_start = std::max(std::min(view.remote->segments.front().base, view.local_start),
                                checkpoint.value_or(Offset(0)));
    view.log_start = std::clamp(view.remote->start, view.log_start, view.log_end);
    return view;
  }
}

std::int64_t partition_bytes(const LogEnv& env, const PartitionPlace& place,
                             const PartitionView& view) {
  std::int64_t bytes = 0;
  for (const Offset base : view.files.segments) {
    const auto st = stat_segment_log(env.fs, place.dir, base);
    if (st) bytes += st->size;
  }
  return bytes;
}

namespace {

/// The greatest timestamp of a segment, where it is known without opening the segment.
std::optional<TimestampMs> known_max(const PartitionView& view, Offset base) {
  if (const RemoteSegment* const remote = view.remote_segment(base)) return remote->max_timestamp;
  const auto known = view.max_timestamps.find(base);
  return known == view.max_timestamps.end() ? std::nullopt : std::optional(known->second);
}

/// The segments that a search by time visits. Loads their known timestamps.
Result<std::vector<Offset>> segments_to_search(const LogEnv& env, const PartitionPlace& place,
                                               const PartitionView& view) {
  if (view.max_timestamps.empty())
    view.max_timestamps = read_segment_times(env, place, view.files.segments);
  std::vector<Offset> bases = view.all_segments();
  if (place.dense) return bases;
  TRY_ASSIGN(const auto overlaps, find_overlaps(env, place, view.files.segments, view.log_end));
  for (const SegmentOverlap& outer : overlaps) {
    std::erase_if(bases, [&](Offset base) { return outer.has_inner(base); });
    // It now stands for its leftovers too, so it must not be skipped.
    view.max_timestamps[outer.base] = TimestampMs(std::numeric_limits<std::int64_t>::max());
  }
  return bases;
}

/// Everything below the returned offset of this segment is older than `time`; the segment's base
/// when nothing is known.
Result<Offset> older_below(const LogEnv& env, const PartitionPlace& place,
                           const PartitionView& view, Offset base, TimestampMs time) {
  const auto index =
      TimeIndex::open_read(open_in_view(env, place, view, base, kTimeIndexSuffix), base);
  if (!index) return base;
  const auto count = index->partition_point([&](const TimeEntry& e) { return e.timestamp < time; });
  if (!count || *count == 0) return base;
  const auto entry = index->at(*count - 1);
  if (!entry || entry->offset < base) return base;
  TRY_ASSIGN(const auto found, batch_of(env, place, view, base, *entry));
  return found ? entry->offset + 1 : base;
}

}  // namespace

Result<std::optional<Offset>> first_in_batch(const BatchView& batch, Offset from, TimestampMs time,
                                             Decompressor& decompressor, Buffer& scratch) {
  TRY_ASSIGN(RecordIterator records,
             open_records(batch, decompressor, kDecompressedBytesMax, scratch));
  while (const RecordView* r = records.next())
    if (r->offset >= from && r->timestamp >= time) return std::optional(r->offset);
  if (!records.ok()) return fail(Errc::kCorrupt, "its records are malformed");
  return std::optional<Offset>();
}

Result<Offset> offset_for_time(const LogEnv& env, const PartitionPlace& place,
                               const PartitionView& view, TimestampMs time) {
  Decompressor decompressor;
  Buffer scratch;
  TRY_ASSIGN(const auto bases, segments_to_search(env, place, view));
  for (std::size_t i = 0; i < bases.size(); ++i) {
    const Offset base = bases[i];
    const Offset segment_end = i + 1 < bases.size() ? bases[i + 1] : view.log_end;
    if (segment_end <= view.log_start || known_max(view, base).value_or(time) < time) continue;
    TRY_ASSIGN(const Offset from, older_below(env, place, view, base, time));
    Cursor cursor(env, place, std::max(from, view.log_start), kLookupChunk);
    cursor.start_in(base, view.remote);
    while (cursor.next_offset() < segment_end) {
      TRY(env.go_on());
      TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
      if (step == Cursor::Step::kEnd) break;
      const BatchHeader& h = cursor.batch().header;
      if (h.control() || h.max_timestamp < time) continue;
      const auto found =
          first_in_batch(cursor.batch(), view.log_start, time, decompressor, scratch);
      if (!found) return std::max(h.base_offset, view.log_start);  // one of its records it is
      if (*found) return **found;
    }
  }
  return view.log_end;
}

void NewestRecords::offer(const RecordTime& r) {
  if (limit_ == 0) return;
  if (heap_.size() == limit_) {
    if (!(r > heap_.top())) return;
    heap_.pop();
  }
  heap_.push(r);
}

std::vector<RecordTime> NewestRecords::take() {
  std::vector<RecordTime> out;
  out.reserve(heap_.size());
  for (; !heap_.empty(); heap_.pop())
    out.push_back(heap_.top());
  return out;
}

namespace {

/// Offers the records of [from, to), all in the segment `base`, that are wanted.
Result<void> offer_block(const LogEnv& env, const PartitionPlace& place, const PartitionView& view,
                         Offset base, Offset from, Offset to, bool read_committed,
                         RecordTimes& newest) {
  Decompressor decompressor;
  Buffer scratch;
  TransactionFilter filter(env, place);
  Cursor cursor(env, place, from, kLookupChunk);
  cursor.start_in(base, view.remote);
  while (cursor.next_offset() < to) {
    TRY(env.go_on());
    TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
    if (step == Cursor::Step::kEnd) break;
    const BatchView& batch = cursor.batch();
    if (batch.header.control() || !newest.wants(batch.header.max_timestamp)) continue;
    if (read_committed) {
      TRY_ASSIGN(const auto verdict, filter.judge(batch.header, cursor.remote_segment()));
      if (verdict != TransactionFilter::Verdict::kDeliver) continue;
    }
    auto records = open_records(batch, decompressor, kDecompressedBytesMax, scratch);
    if (!records) continue;  // whoever reads it says so
    while (const RecordView* r = records->next())
      if (r->offset >= from && r->offset < to)
        newest.offer({r->timestamp, place.partition, r->offset});
  }
  return {};
}

/// Offers a segment from `end` backwards, in growing blocks between entries of its time index,
/// until an entry shows that nothing older is wanted.
Result<void> offer_segment(const LogEnv& env, const PartitionPlace& place,
                           const PartitionView& view, Offset base, Offset end, bool read_committed,
                           RecordTimes& newest) {
  const Offset start = std::max(base, view.log_start);
  const auto times =
      TimeIndex::open_read(open_in_view(env, place, view, base, kTimeIndexSuffix), base);
  const auto before = [&](const TimeEntry& e) { return e.offset < end; };
  std::int64_t i = times ? times->partition_point(before).value_or(0) - 1 : -1;
  for (std::int64_t step = 1; i >= 0; i -= step, step *= 2) {
    const auto entry = times->at(i);
    if (!entry || entry->offset < start || entry->offset >= end) break;
    TRY(offer_block(env, place, view, base, entry->offset + 1, end, read_committed, newest));
    end = entry->offset + 1;
    if (newest.wants(entry->timestamp)) continue;
    TRY_ASSIGN(const auto confirmed, batch_of(env, place, view, base, *entry));
    if (confirmed) return {};
  }
  return offer_block(env, place, view, base, start, end, read_committed, newest);
}

/// The max timestamp of a segment that has no wanted record; nullopt if it may have one. Reads from
/// the last time index entry, which its batch must confirm, to the end.
std::optional<TimestampMs> max_if_unwanted(const LogEnv& env, const PartitionPlace& place,
                                           Offset base, const RecordTimes& times) {
  constexpr std::int64_t kSmallSegment = 16384;  // cheaper to read than its two indexes
  auto log = open_segment_log(env.fs, place.dir, base);
  if (!log) return std::nullopt;
  const auto st = (*log)->stat();
  if (!st) return std::nullopt;
  std::optional<TimeEntry> unconfirmed;
  std::int64_t from = 0;
  if (st->size > kSmallSegment) {
    const auto index =
        TimeIndex::open_read(env.fs, segment_path(place.dir, base, kTimeIndexSuffix), base);
    if (!index || index->count() == 0) return std::nullopt;
    const auto last = index->at(index->count() - 1);
    if (!last || times.wants(last->timestamp)) return std::nullopt;
    unconfirmed = *last;
    from = position_for(env.fs, place.dir, base, **log, last->offset);
  }
  TimestampMs newest = kNoTimestamp;
  for (BatchReader reader(std::move(*log), from, kSmallSegment); reader.position() < st->size;) {
    if (!env.go_on() || reader.next() != BatchReader::Item::kBatch) return std::nullopt;
    const BatchHeader& h = reader.view().header;
    if (times.wants(h.max_timestamp)) return std::nullopt;
    newest = std::max(newest, h.max_timestamp);
    if (unconfirmed && h.last_offset() == unconfirmed->offset &&
        h.max_timestamp == unconfirmed->timestamp)
      unconfirmed.reset();
  }
  return unconfirmed ? std::nullopt : std::optional(newest);
}

/// Timestamps need not rise with offsets, so no segment can be skipped by its position alone.
bool may_have_wanted(const LogEnv& env, const PartitionPlace& place, const PartitionView& view,
                     Offset base, const RecordTimes& times) {
  if (const auto known = known_max(view, base)) return times.wants(*known);
  const auto newest = max_if_unwanted(env, place, base, times);
  if (newest) view.max_timestamps.emplace(base, *newest);
  return !newest;
}

}  // namespace

Result<void> find_newest(const LogEnv& env, const PartitionPlace& place, const PartitionView& view,
                         Offset end, bool read_committed, RecordTimes& newest) {
  Offset segment_end = end;
  TRY_ASSIGN(const auto bases, segments_to_search(env, place, view));
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (*base >= end) continue;
    if (may_have_wanted(env, place, view, *base, newest))
      TRY(offer_segment(env, place, view, *base, segment_end, read_committed, newest));
    segment_end = *base;
    if (*base <= view.log_start) break;
  }
  return {};
}

Result<void> offer_range(const LogEnv& env, const PartitionPlace& place, const PartitionView& view,
                         Offset from, Offset to, bool read_committed, RecordTimes& times) {
  TRY_ASSIGN(const auto bases, segments_to_search(env, place, view));
  for (std::size_t i = 0; i < bases.size(); ++i) {
    const Offset begin = std::max(bases[i], from);
    const Offset end = i + 1 < bases.size() ? std::min(bases[i + 1], to) : to;
    if (begin < end)
      TRY(offer_block(env, place, view, bases[i], begin, end, read_committed, times));
  }
  return {};
}

}  // namespace spool
