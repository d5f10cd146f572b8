#include "log/check/refetch.h"

#include <algorithm>

#include "log/check/repair.h"
#include "log/deletion/remove_segments.h"
#include "log/inventory.h"
#include "log/segment.h"
#include "log/state_file.h"
#include "record/batch.h"

namespace spool {

namespace {

struct RefetchedSegment {
  Offset base;
  Offset end;
  std::int64_t bytes = 0;
};

/// Writes the batches from `base` on to `file`, up to the end of the range or `bytes_max`.
Result<RefetchedSegment> copy_batches(const Refetch& refetch, Offset base, std::int64_t bytes_max,
                                      File& file) {
  RefetchedSegment out{base, base};
  for (bool full = false; !full && out.end < refetch.end;) {
    TRY_ASSIGN(const std::string text, refetch.source(out.end));
    if (text.empty()) return fail(Errc::kConflict, "the log was truncated during its repair");
    const Bytes batches = as_bytes(text);
    const std::int64_t position = out.bytes;
    while (!full && out.bytes - position < std::ssize(batches)) {
      const BatchHeader header = BatchHeader::decode(batches.data() + (out.bytes - position));
      if (header.base_offset >= refetch.end) out.end = refetch.end;
      full = out.end >= refetch.end || (out.bytes > 0 && out.bytes + header.size() > bytes_max);
      if (full) break;
      out.base = std::min(out.base, header.base_offset);  // the log may start inside a batch
      out.end = header.next_offset();
      out.bytes += header.size();
    }
    TRY(file.write_at(batches.first(static_cast<std::size_t>(out.bytes - position)), position));
  }
  TRY(file.sync());
  return out;
}

Result<void> install_refetched(const LogEnv& env, const PartitionPlace& place,
                               const RefetchedSegment& segment, Offset range_end) {
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  // Replaying the producer state from before the damage also rebuilds the transaction indexes.
  TRY_ASSIGN(const auto state, read_state(env.fs, place.dir));
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  if (!state || !state->plain)
    for (const Offset snapshot : files.snapshots)
      if (snapshot > segment.base)
        TRY(unlink_if_there(env.fs, segment_path(place.dir, snapshot, kSnapshotSuffix)));
  for (const char* suffix : {kIndexSuffix, kTimeIndexSuffix})
    TRY(unlink_if_there(env.fs, segment_path(place.dir, segment.base, suffix)));
  TRY(env.fs.sync_dir(place.dir));

  Inventory entries{{segment.base, segment.bytes}};
  if (segment.end < range_end) entries.emplace(segment.end, 1);  // still missing
  TRY(env.fs.rename(join_path(place.dir, kNewLog),
                    segment_path(place.dir, segment.base, kLogSuffix)));
  TRY(env.fs.sync_dir(place.dir));
  TRY(remove_search_hints(env, place));
  return edit_inventory(env, place, segment.base, range_end, entries);
}

}  // namespace

Result<void> refetch_segment(const LogEnv& env, const PartitionPlace& place,
                             const Refetch& refetch) {
  const std::string path = join_path(place.dir, kNewLog);
  const auto copy_all = [&]() -> Result<void> {
    for (Offset base = refetch.base; base < refetch.end;) {
      const std::int64_t old_bytes =
          stat_segment_log(env.fs, place.dir, base).value_or(FileStat()).size;
      TRY_ASSIGN(const auto file, env.fs.open(path, OpenMode::kReplace, env.file_mode));
      TRY_ASSIGN(
          const RefetchedSegment segment,
          copy_batches(refetch, base, std::max(old_bytes, place.config.segment_bytes), *file));
      TRY(refetch.exclusively([&] { return install_refetched(env, place, segment, refetch.end); }));
      TRY(rebuild_indexes(env, place, segment.base, /*closed=*/true, /*aborted=*/false));
      base = segment.end;
    }
    return {};
  };
  auto done = copy_all();
  if (!done) (void)env.fs.unlink(path);  // the first failure is the one to report
  return done;
}

}  // namespace spool
