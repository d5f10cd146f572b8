#include "log/producer_snapshots.h"

#include <algorithm>

#include "log/cursor.h"
#include "log/deletion/remove_segments.h"
#include "log/producers.h"
#include "log/walk.h"

namespace spool {

namespace {

/// After a smaller batch, reading ahead is cheaper than a system call for each header.
constexpr std::int64_t kSkippedBatchBytesMin = 4096;
constexpr std::size_t kHeaderWindowBytes = std::size_t{64} << 10;

/// The position of each producer's last batch in [from, upto), by the batch headers from `position`
/// on. nullopt if they do not lead to `upto`.
std::optional<std::map<std::int64_t, std::int64_t>> locate_last_batches(File& log,
                                                                        std::int64_t position,
                                                                        Offset from, Offset upto,
                                                                        bool dense) {
  std::map<std::int64_t, std::int64_t> out;
  Buffer window;
  window.resize(kHeaderWindowBytes);
  std::int64_t window_start = 0;
  std::int64_t window_end = 0;
  std::size_t wanted = kBatchHeaderBytes;
  while (from < upto) {
    if (position + std::int64_t{kBatchHeaderBytes} > window_end) {
      const auto got = log.read_at(window.mutable_bytes().first(wanted), position);
      if (!got || *got < kBatchHeaderBytes) return std::nullopt;
      window_start = position;
      window_end = position + static_cast<std::int64_t>(*got);
    }
    const Bytes raw = window.bytes().subspan(static_cast<std::size_t>(position - window_start),
                                             kBatchHeaderBytes);
    const BatchHeader header = BatchHeader::decode(raw.data());
    if (header.size() < std::ssize(raw) || header.base_offset < Offset(0) ||
        header.base_offset >= upto || header.last_offset_delta < 0 || header.transactional())
      return std::nullopt;
    if (header.next_offset() > from) {
      if (!offset_fits(header, from, dense)) return std::nullopt;
      if (header.producer_id != -1) out[header.producer_id] = position;
      from = header.next_offset();
    }
    position += header.size();
    wanted = header.size() < kSkippedBatchBytesMin ? kHeaderWindowBytes : kBatchHeaderBytes;
  }
  return out;
}

/// Without transactions only a producer's last batch counts, so the others are not read.
bool advance_snapshot(const LogEnv& env, const PartitionPlace& place, Offset base, Offset upto,
                      ProducerSnapshot& state) {
  auto log = open_segment_log(env.fs, place.dir, base);
  if (!log) return false;
  const std::int64_t start =
      state.offset > base ? position_for(env.fs, place.dir, base, **log, state.offset) : 0;
  const auto last = locate_last_batches(**log, start, state.offset, upto, place.dense);
  if (!last) return false;
  BatchReader reader(std::move(*log), 0, kBatchHeaderBytes);
  for (const auto& [id, position] : *last) {
    reader.seek(position);
    if (reader.next() != BatchReader::Item::kBatch) return false;
    (void)state.replay.note(reader.view());
  }
  state.offset = upto;
  return true;
}

}  // namespace

std::optional<BatchHeader> find_latest_batch(const LogEnv& env, const PartitionPlace& place,
                                             std::int64_t producer_id, const ProducerEntry& entry) {
  Cursor cursor(env, place, entry.last_offset, kBatchHeaderBytes);
  if (cursor.next() != Cursor::Step::kBatch) return std::nullopt;
  const BatchHeader& h = cursor.batch().header;
  const bool same =
      h.producer_id == producer_id && h.producer_epoch == entry.epoch &&
      h.last_offset() == entry.last_offset &&
      (h.base_sequence < 0 ||
       Producers::sequence_after(h.base_sequence, h.last_offset_delta) == entry.last_sequence);
  return same ? std::optional(h) : std::nullopt;
}

std::optional<ProducerSnapshot> snapshot_in_segment(const LogEnv& env, const PartitionPlace& place,
                                                    const PartitionFiles& files, Offset base,
                                                    Offset upto) {
  for (auto at = files.snapshots.rbegin(); at != files.snapshots.rend() && *at >= base; ++at) {
    const std::string path = segment_path(place.dir, *at, kSnapshotSuffix);
    ProducerSnapshot found{*at, {}};
    if (*at > upto || !found.replay.load(read_file(env.fs, path).value_or(""), path)) continue;
    // An older release may have truncated the log and refilled it, and left the snapshot.
    const auto& producers = found.replay.producers();
    const auto latest =
        std::ranges::max_element(producers, {}, [](const auto& p) { return p.second.last_offset; });
    if (latest == producers.end() || latest->second.last_offset < base ||
        find_latest_batch(env, place, latest->first, latest->second))
      return found;
  }
  return std::nullopt;
}

std::optional<std::string> derive_snapshot(const LogEnv& env, const PartitionPlace& place,
                                           const PartitionFiles& files, Offset base, Offset upto) {
  if (files.segments.empty()) return std::nullopt;
  auto state = snapshot_in_segment(env, place, files, base, upto);
  if (!state && base == files.segments.front()) state = ProducerSnapshot{base, {}};
  if (!state || !advance_snapshot(env, place, base, upto, *state)) return std::nullopt;
  // Producers go with their last batch, so that retention bounds the snapshot too.
  const auto in_log = std::ranges::count_if(state->replay.producers(), [&](const auto& p) {
    return p.second.last_offset >= files.segments.front();
  });
  state->replay.expire(
      {.idempotent_max = static_cast<std::size_t>(in_log), .keeps_resumable = true},
      env.clock.now());
  // Compaction would remove the last batch of a `--resume` source that the snapshot has no room
  // for.
  if (place.config.compact && state->replay.producers().size() > ProducerExpiry::kIdempotentMax)
    return std::nullopt;
  return state->replay.snapshot();
}

Result<void> prune_snapshots(const LogEnv& env, const PartitionPlace& place,
                             const PartitionFiles& files) {
  if (files.segments.empty()) return {};
  std::size_t at_bases = 0;
  for (auto at = files.snapshots.rbegin(); at != files.snapshots.rend(); ++at) {
    const bool kept = std::ranges::binary_search(files.segments, *at)
                          ? ++at_bases <= kSnapshotsKept
                          : *at == files.snapshots.back() && *at > files.segments.back();
    if (!kept) TRY(unlink_if_there(env.fs, segment_path(place.dir, *at, kSnapshotSuffix)));
  }
  return {};
}

Result<void> remove_snapshots_after(const LogEnv& env, const PartitionPlace& place,
                                    const PartitionFiles& files, Offset offset) {
  if (files.snapshots.empty() || files.snapshots.back() <= offset) return {};
  for (const Offset at : files.snapshots)
    if (at > offset) TRY(unlink_if_there(env.fs, segment_path(place.dir, at, kSnapshotSuffix)));
  return env.fs.sync_dir(place.dir);
}

}  // namespace spool
