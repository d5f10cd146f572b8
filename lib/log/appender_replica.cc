// What an appender does for a partition whose replicas agree on its leader and on its end.

#include <algorithm>
#include <utility>

#include "log/appender.h"
#include "log/batch_reader.h"
#include "log/checkpoint.h"
#include "log/deletion/remove_segments.h"
#include "log/epochs.h"
#include "log/segment.h"
#include "log/transactions.h"
#include "record/batch.h"

namespace spool {

Result<void> Appender::lead(Epoch epoch) {
  const std::lock_guard guard(mutex_);
  if (failed_) return fail(*failed_);
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_append(place_.topic, place_.partition));
  TRY(refresh(byte));
  // The file has the epoch already in a folder that was just made.
  if (std::exchange(epoch_, epoch) != epoch) epoch_is_new_ = true;
  const auto written = raise_epoch();
  return written || written.error().code == Errc::kNoSpace ? Result<void>() : written;
}

Result<void> Appender::cut_back(Offset end) {
  const std::lock_guard guard(mutex_);
  if (failed_) return fail(*failed_);
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(const auto byte, env_.locks.lock_append(place_.topic, place_.partition));
  TRY(refresh(byte));
  if (end >= tail_.next_offset) return {};
  TRY(cut_files(end, true));
  TRY(open_again());
  // Truncation synced what is left. A failure only leaves an older recovery point.
  if (synced_file_) (void)write_synced_end(*synced_file_, *state_, tail_.next_offset);
  return {};
}

Result<void> Appender::begin_anew(Offset start, bool keep) {
  const std::lock_guard guard(mutex_);
  if (failed_) return fail(*failed_);
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(const auto byte, env_.locks.lock_append(place_.topic, place_.partition));
  TRY(refresh(byte));
  TRY(cut_files(Offset(0), keep));
  // An empty log has no epochs, and starts with its segment.
  TRY(write_epochs(env_.fs, place_.dir, {}, env_.file_mode));
  TRY(set_log_start(env_, place_.topic, place_.partition, std::nullopt));
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  return replace_empty(files.segments.front(), start);
}

/// What is behind `end` goes, with `keep` to another name. Nothing is open afterwards. Needs byte
/// `topics` too.
Result<void> Appender::cut_files(Offset end, bool keep) {
  // In this order: a log that is longer than these say is cut again, one that is shorter would have
  // lost something.
  TRY(load_state());
  // The log will end below `end` if that is inside a batch or a gap, but not below its segment.
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  const auto after = std::ranges::upper_bound(files.segments, end);
  open_ = false;
  TRY(lower_recovery_point(after == files.segments.begin() ? end : *(after - 1)));
  // What comes there next was never compacted.
  TRY_ASSIGN(const auto compacted, checkpoint_offset(env_, kCleanerCheckpoint, place_));
  if (compacted && *compacted > end)
    TRY(set_checkpoint(env_, kCleanerCheckpoint, place_.topic, place_.partition,
                       end > Offset(0) ? std::optional(end) : std::nullopt));
  TRY_ASSIGN(auto epochs, read_epochs(env_.fs, place_.dir));
  while (epochs.size() > 1 && epochs.back().start >= end)
    epochs.pop_back();
  TRY(write_epochs(env_.fs, place_.dir, epochs, env_.file_mode));
  TRY(end < tail_.base ? remove_search_hints(env_, place_)
                       : unlink_if_there(env_.fs, join_path(place_.dir, kStableFile)));
  TRY(remove_segments_behind(end, keep));
  TRY(cut_segment(end, keep));
  tail_ = Tail{};
  indexes_.reset();
  return {};
}

/// The newest first, so that what a kill leaves has no gap.
Result<void> Appender::remove_segments_behind(Offset end, bool keep) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  const auto remove = [&](Offset base, const char* suffix) -> Result<void> {
    auto gone = env_.fs.unlink(segment_path(place_.dir, base, suffix));
    if (!gone && gone.error().code == Errc::kNotFound) return {};
    return gone;
  };
  for (auto at = files.snapshots.rbegin(); at != files.snapshots.rend() && *at > end; ++at)
    TRY(remove(*at, kSnapshotSuffix));
  // The first one stays, whatever it is called: a log has a segment.
  for (std::size_t i = files.segments.size(); i > 1 && files.segments[i - 1] > end; --i) {
    if (keep) TRY(put_aside(files.segments[i - 1]));
    for (const char* suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix})
      TRY(remove(files.segments[i - 1], suffix));
    TRY(env_.fs.sync_dir(place_.dir));
  }
  return {};
}

/// The records of a segment get another name, which takes no space.
Result<void> Appender::put_aside(Offset base) {
  const std::string path = segment_path(place_.dir, base, kLogSuffix);
  const auto there = env_.fs.stat(path);
  if (!there && there.error().code != Errc::kNotFound) return fail(there.error());
  if (!there || there->size == 0) return {};
  TRY_ASSIGN(const std::string aside, free_cut_name(env_.fs, place_, base));
  return env_.fs.rename(path, aside);
}

/// Cuts the last segment, which holds `end`, before the first batch that reaches it.
Result<void> Appender::cut_segment(Offset end, bool keep) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  const Offset base = files.segments.back();
  TRY_ASSIGN(const std::shared_ptr<File> file,
             env_.fs.open(segment_path(place_.dir, base, kLogSuffix), OpenMode::kReadWrite,
                          env_.file_mode));
  TRY_ASSIGN(const FileStat st, file->stat());
  TRY_ASSIGN(SegmentIndexes indexes,
             SegmentIndexes::open(env_.fs, place_.dir, base, *file, st.size,
                                  place_.config.index_interval_bytes, env_.file_mode));
  // From the last index entry that is before it.
  TRY(indexes.distrust_behind(end));
  std::int64_t position = indexes.resume_position();
  BatchReader reader(file, position, std::size_t{1} << 16);
  for (;;) {
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch || reader.view().header.next_offset() > end) break;
    position = reader.batch_position() + reader.view().header.size();
  }
  if (keep && position == 0) {
    TRY(put_aside(base));
    TRY(create_segment(base));
    return env_.fs.sync_dir(place_.dir);
  }
  if (keep && position < st.size) {
    Tail kept;
    kept.file = file;
    kept.size = position;
    TRY_ASSIGN(const std::string path, free_cut_name(env_.fs, place_, end));
    TRY(save_cut(env_, place_, path, {}, kept));
  }
  TRY(file->truncate(position));
  return file->sync();
}

}  // namespace spool
