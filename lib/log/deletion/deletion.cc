#include "log/deletion/deletion.h"

#include <algorithm>

#include "log/cut_segment.h"
#include "log/deletion/expiry.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/reserve.h"
#include "log/deletion/tiered_retention.h"
#include "log/index_file.h"
#include "log/segment_times.h"
#include "log/state_file.h"
#include "log/transactions.h"

namespace spool {
namespace {

Result<std::int64_t> count_in_batch(const BatchView& batch, Offset from, Offset to) {
  const BatchHeader& header = batch.header;
  if (header.base_offset >= from && header.next_offset() <= to) return header.count;
  Decompressor decompressor;
  Buffer scratch;
  TRY_ASSIGN(RecordIterator records,
             open_records(batch, decompressor, kDecompressedBytesMax, scratch));
  std::int64_t count = 0;
  while (const RecordView* record = records.next())
    if (record->offset >= from && record->offset < to) ++count;
  if (!records.ok()) return fail(Errc::kCorrupt, "its records are malformed");
  return count;
}

/// Where retention.bytes ends in the first of these segments; its base if little would be gained.
Result<Offset> start_by_size(const LogEnv& env, const PartitionPlace& place,
                             std::span<const Offset> bases) {
  const Offset base = bases.front();
  const std::int64_t limit = place.config.retention_bytes;
  if (limit < 0) return base;
  std::int64_t needed = limit;
  for (const Offset later : bases.subspan(1)) {
    TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, later));
    needed -= log.size;
  }
  TRY_ASSIGN(const std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, base));
  // Not the file size: after an interrupted cut the next segments repeat the end of this one.
  const std::int64_t size =
      position_for(env.fs, place.dir, base, *log, bases.size() > 1 ? bases[1] : kAllAgreed);
  const auto index =
      OffsetIndex::open_read(env.fs, segment_path(place.dir, base, kIndexSuffix), base);
  if (!index) return base;
  TRY_ASSIGN(const std::int64_t expired, index->partition_point([&](const OffsetEntry& e) {
    return e.position <= size - std::max<std::int64_t>(needed, 0);
  }));
  if (expired == 0) return base;
  TRY_ASSIGN(const OffsetEntry entry, index->at(expired - 1));
  if (entry.position <= std::max(limit / kSizeSlack, 2 * place.config.segment_bytes)) return base;
  BatchReader reader(log, entry.position, kBatchHeaderBytes);
  if (reader.next() != BatchReader::Item::kBatch) return base;
  // The CRC does not cover the base offset, so the index must agree with it.
  const Offset first = reader.view().header.base_offset;
  return first <= entry.offset ? first : base;
}

Result<Offset> retention_start(const LogEnv& env, const PartitionPlace& place,
                               RetentionReach reach) {
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  const std::vector<Offset>& bases = view.files.segments;
  if (bases.empty()) return view.log_start;
  TRY_ASSIGN(Offset start, expired_below(env, place, view.log_end));
  start = std::max(start, view.log_start);
  if (!place.ours) return start;
  const auto cutoff = expiry_cutoff(env, place);
  if (view.ends_at_damage && (cutoff || place.config.retention_bytes >= 0))
    return fail(unrecovered_end(place, view.log_end));
  if (cutoff && start >= bases.back()) {
    TRY_ASSIGN(const bool expired, segment_expired(env, place, bases.back(), *cutoff));
    if (expired) return view.log_end;
  }
  TRY_ASSIGN(const bool tiered, has_remote_tier(env, place));
  if (tiered || reach == RetentionReach::kWholeSegments || start < bases.front()) return start;
  TRY_ASSIGN(const Offset by_size,
             start_by_size(env, place, {std::ranges::upper_bound(bases, start) - 1, bases.end()}));
  start = std::clamp(by_size, start, view.log_end);
  if (!cutoff || reach == RetentionReach::kCutBySize) return start;
  TRY_ASSIGN(const Offset stable, last_stable_offset(env, place, view.log_start, view.log_end));
  return end_of_expired(env, place, start, stable, *cutoff);
}

/// Empties the least useful hint file that takes up a block. False if none is left.
Result<bool> empty_a_hint_file(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  std::vector paths{join_path(place.dir, kTimesFile), join_path(place.dir, kStableFile)};
  paths.push_back(join_path(place.dir, kSyncedFile));
  // Appenders complete the time index of the active segment only.
  if (!files.segments.empty())
    paths.push_back(segment_path(place.dir, files.segments.back(), kTimeIndexSuffix));
  for (const std::string& path : paths) {
    if (env.fs.stat(path).value_or(FileStat()).size == 0) continue;
    // Unlinking would free nothing while a producer has the file open.
    TRY_ASSIGN(const auto file, env.fs.open(path, OpenMode::kReadWrite, 0));
    TRY(file->truncate(0));
    TRY(file->sync());
    return true;
  }
  return false;
}

Result<TrimResult> trim_with_reserve(const LogEnv& env, const PartitionPlace& place, Offset start,
                                     TrimBelowStart below, ReserveGuard& reserve) {
  auto plan = plan_trim(env, place, start, below);
  auto done = trim_partition(env, place, start, below);
  if (done || !plan) return done;
  if (reserve.release_for(done.error()))
    done = trim_partition(env, place, start, TrimBelowStart::kNothing);
  while (!done) {
    if (done.error().code != Errc::kNoSpace) return done;
    TRY_ASSIGN(const TrimResult left, plan_trim(env, place, start, TrimBelowStart::kNothing));
    // Only the leader epoch file is left, which may begin before the log does.
    if (left.old_start == left.new_start && left.segments == 0) {
      TRY(env.fs.sync_dir(place.dir));
      TRY(env.fs.sync_dir(env.root));
      break;
    }
    TRY_ASSIGN(const bool emptied, empty_a_hint_file(env, place));
    if (!emptied) return done;
    done = trim_partition(env, place, start, TrimBelowStart::kNothing);
  }
  return plan;
}

}  // namespace

Result<RecordCount> count_records(const LogEnv& env, const PartitionPlace& place, Offset from,
                                  Offset to, CountEffort effort) {
  RecordCount count;
  if (from >= to) return count;
  Offset counted = from;
  const auto read = [&]() -> Result<void> {
    TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
    if (files.segments.empty() || effort == CountEffort::kBounded)
      counted = files.segments.empty() ? to : std::clamp(files.segments.front(), from, to);
    count.add_unread(counted - from);
    TransactionFilter transactions(env, place);
    Cursor cursor(env, place, counted);
    while (counted < to) {
      TRY(env.go_on());
      TRY_ASSIGN(const Cursor::Step step, cursor.next());
      if (step == Cursor::Step::kEnd || cursor.batch().header.base_offset >= to) break;
      TRY_ASSIGN(const auto verdict, transactions.judge(cursor.batch().header));
      if (verdict != TransactionFilter::Verdict::kDrop) {
        TRY_ASSIGN(const std::int64_t records, count_in_batch(cursor.batch(), from, to));
        count.value += records;
      }
      counted = cursor.next_offset();
    }
    return {};
  };
  const auto done = read();
  if (!done && done.error().code == Errc::kCancelled) return fail(done.error());
  if (!done) count.add_unread(to - counted);
  return count;
}

Result<TrimResult> plan_deletion(const LogEnv& env, const PartitionPlace& place, Offset start,
                                 TrimBelowStart below) {
  TRY_ASSIGN(TrimResult plan, plan_trim(env, place, start, below));
  // A segment that cannot be read is not cut, which apply_deletion() reports.
  if (const auto cut = plan_cut(env, place, plan.new_start); cut && *cut)
    plan.bytes += (*cut)->position;
  return plan;
}

Result<TrimResult> plan_retention(const LogEnv& env, const PartitionPlace& place,
                                  RetentionReach reach) {
  constexpr int kAttempts = 10;
  for (int attempt = 1;; ++attempt) {
    const auto start = retention_start(env, place, reach);
    // A producer may delete a segment at any time.
    if (!start && start.error().code == Errc::kNotFound && attempt < kAttempts) continue;
    if (!start) return fail(start.error());
    return reach == RetentionReach::kWholeSegments
               ? plan_trim(env, place, *start, TrimBelowStart::kNothing)
               : plan_deletion(env, place, *start, TrimBelowStart::kNothing);
  }
}

Result<Offset> start_after_cut(const LogEnv& env, const PartitionPlace& place, Offset start) {
  if (place.config.retention_bytes < 0) return start;
  TRY_ASSIGN(const auto cut, plan_cut(env, place, start));
  if (!cut) return start;
  TRY_ASSIGN(const auto pieces, plan_pieces(env, place, *cut, place.config.segment_bytes));
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  std::vector<Offset> bases;
  std::vector<std::int64_t> sizes;
  for (const SegmentPiece& piece : pieces) {
    bases.push_back(piece.base);
    sizes.push_back(piece.bytes);
  }
  for (const Offset base : view.files.segments) {
    if (base <= start) continue;
    TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, base));
    bases.push_back(base);
    sizes.push_back(log.size);
  }
  if (bases.size() == pieces.size()) {  // the active segment is rolled before it is cut
    bases.push_back(view.log_end);
    sizes.push_back(0);
  }
  const std::int64_t growth = std::max(sizes.back(), place.config.segment_bytes);
  sizes.pop_back();
  return std::max(start, bases[over_size(sizes, place.config.retention_bytes, growth)]);
}

Result<TrimResult> trim_making_room(const LogEnv& env, const PartitionPlace& place, Offset start,
                                    TrimBelowStart below) {
  ReserveGuard reserve(env);
  return trim_with_reserve(env, place, start, below, reserve);
}

Result<AppliedDeletion> apply_deletion(const LogEnv& env, const PartitionPlace& place, Offset start,
                                       TrimBelowStart below) {
  const auto plan = plan_trim(env, place, start, below);
  ReserveGuard reserve(env);
  // The log start offset first, so that readers and a crash never meet the bytes being freed.
  const auto trimmed = trim_with_reserve(env, place, start, below, reserve);
  if (!trimmed && (trimmed.error().code != Errc::kNoSpace || !plan)) return fail(trimmed.error());
  AppliedDeletion out{trimmed ? *trimmed : *plan};
  auto freed = cut_segment(env, place, out.done.new_start);
  if (!freed && reserve.release_for(freed.error()))
    freed = cut_segment(env, place, out.done.new_start);
  if (!freed && freed.error().code == Errc::kCancelled) return fail(freed.error());
  if (!freed) out.not_freed = freed.error();
  out.done.bytes += freed.value_or(0);
  if (!trimmed) TRY(trim_with_reserve(env, place, start, TrimBelowStart::kNothing, reserve));
  return out;
}

}  // namespace spool
