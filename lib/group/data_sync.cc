#include "group/data_sync.h"

#include <algorithm>
#include <array>
#include <limits>

#include <fmt/format.h>

#include "log/batch_reader.h"
#include "log/cursor.h"
#include "log/deletion/remove_segments.h"
#include "log/recover.h"
#include "log/segment.h"
#include "log/state_file.h"

namespace spool {

namespace {

constexpr std::size_t kSyncScan = std::size_t{1} << 16;

/// Below it everything was on disk when somebody last looked; nullopt where that is not to be
/// believed: spool.state is of another boot or another folder, or a sync has failed.
Result<std::optional<Offset>> recovery_point(const LogEnv& env, const PartitionPlace& place) {
  const auto state = read_state(env.fs, place.dir);
  if (!state || !*state || (*state)->suspect) return std::optional<Offset>();
  TRY_ASSIGN(const FileStat folder, env.fs.stat(place.dir));
  if (!(*state)->same_life(env.boot_id, folder)) return std::optional<Offset>();
  return std::optional((*state)->recovery_point);
}

/// What the disk may have lost must not count as synced for anybody.
void distrust(const LogEnv& env, const PartitionPlace& place, Offset base) {
  const auto mark = [&]() -> Result<void> {
    TRY_ASSIGN(const auto operation, env.locks.begin());
    TRY_ASSIGN(const auto byte, env.locks.lock_append(place.topic, place.partition));
    TRY(check_folder(env, place));
    return distrust_segment(env, place, base);
  };
  const auto marked = mark();
  if (marked || marked.error().code == Errc::kDeleted) return;
  env.reporter.warning(
      fmt::format("{}: a sync failed, and the unsynced data could not be marked for recovery: {}",
                  place.name(), marked.error().message()));
}

}  // namespace

/// The last one that is whole; nullopt where there is none, or something else stands behind it.
std::optional<DataSync::Last> DataSync::last_batch(const PartitionPlace& place, Offset segment,
                                                   const std::shared_ptr<File>& log) {
  constexpr Offset kEnd(std::numeric_limits<std::int64_t>::max());
  BatchReader reader(log, position_for(env_.fs, place.dir, segment, *log, kEnd), kSyncScan);
  std::optional<Last> last;
  for (;;) {
    const auto item = reader.next();
    if (!item || (*item != BatchReader::Item::kBatch && *item != BatchReader::Item::kEnd))
      return std::nullopt;
    if (*item == BatchReader::Item::kEnd) return last;
    last = Last{segment, reader.batch_position(), reader.view().header};
  }
}

/// Whether all below `upto` was synced with that batch, and is still what it was.
bool DataSync::covers(const Last& last, const PartitionPlace& place, Offset upto) {
  if (upto > last.header.next_offset()) return false;
  const auto log =
      env_.fs.open(segment_path(place.dir, last.segment, kLogSuffix), OpenMode::kRead, 0);
  if (!log) return false;
  std::array<std::byte, kBatchHeaderBytes> raw{};
  const auto got = (*log)->read_at(raw, last.position);
  if (!got || *got < raw.size()) return false;
  const BatchHeader now = BatchHeader::decode(raw.data());
  return now.base_offset == last.header.base_offset && now.crc == last.header.crc &&
         now.leader_epoch == last.header.leader_epoch;
}

Result<void> DataSync::sync(const PartitionPlace& place, Offset upto) {
  const std::lock_guard guard(mutex_);
  Known& known = known_[{place.dir, place.topic_id}];
  if (known.failed) return fail(*known.failed);
  if (upto <= known.synced) return {};
  TRY_ASSIGN(const auto point, recovery_point(env_, place));
  known.synced = std::max(known.synced, point.value_or(Offset(0)));
  if (upto <= known.synced) return {};
  if (point && known.last && covers(*known.last, place, upto)) {
    known.synced = upto;
    return {};
  }
  known.last.reset();
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place.dir));
  for (auto base = files.segments.begin(); base != files.segments.end(); ++base) {
    const auto next = base + 1;
    if (*base >= upto || (next != files.segments.end() && *next <= known.synced)) continue;
    auto file = env_.fs.open(segment_path(place.dir, *base, kLogSuffix), OpenMode::kRead, 0);
    if (!file && file.error().code == Errc::kNotFound) continue;  // trimmed: nobody can read it
    if (!file) return fail(file.error());
    const std::shared_ptr<File> log = std::move(*file);
    // What is there by now is synced with it, and the next call may ask for that.
    if (point && next == files.segments.end()) known.last = last_batch(place, *base, log);
    if (auto synced = log->sync(); !synced) {
      known.failed = synced.error();
      distrust(env_, place, *base);
      return synced;
    }
  }
  known.synced = upto;
  return {};
}

}  // namespace spool
