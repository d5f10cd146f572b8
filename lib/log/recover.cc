#include "log/recover.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "log/batch_reader.h"
#include "log/cluster_member.h"
#include "log/deletion/remove_segments.h"
#include "log/find_batch.h"
#include "log/lost_offsets.h"
#include "log/repair_hint.h"
#include "log/state_file.h"
#include "log/transactions.h"
#include "log/verify_ranges.h"
#include "log/walk.h"

namespace spool {

namespace {

constexpr std::size_t kScanChunk = std::size_t{1} << 18;
constexpr std::size_t kCopyChunk = std::size_t{1} << 18;

/// Tells how far a check of much data is.
class Meter {
 public:
  Meter(const LogEnv& env, const PartitionPlace& place) : env_(env), name_(place.name()) {}
  void expect(std::int64_t bytes) { total_ += bytes; }
  void add(std::int64_t bytes) {
    done_ += bytes;
    if (!env_.checking || done_ - told_ < kEvery) return;
    told_ = done_;
    env_.checking(name_, std::min(done_, total_), total_);
  }
  void end() {
    if (env_.checking && told_ > 0) env_.checking(name_, total_, total_);
  }

 private:
  static constexpr std::int64_t kEvery = std::int64_t{4} << 20;
  const LogEnv& env_;
  const std::string name_;
  std::int64_t total_ = 0;
  std::int64_t done_ = 0;
  std::int64_t told_ = 0;
};

/// A whole batch that stands where it should.
Result<void> take_batch(Tail& tail, SegmentIndexes& indexes, std::int64_t position,
                        const BatchHeader& header) {
  tail.last_batch = header;
  tail.last_batch_position = position;
  tail.epoch = std::max(tail.epoch, header.leader_epoch);
  tail.transactional = tail.transactional || header.transactional();
  return indexes.note(*tail.file, position, header);
}

/// Walks a segment from `tail.size` to its end, which `tail` becomes. True when bytes are left that
/// have to be cut. `expected`: the offset that is due there; at an index entry the batch itself
/// says it.
Result<bool> walk(const LogEnv& env, const PartitionPlace& place, const WalkRules& rules,
                  std::optional<Offset> expected, SegmentIndexes& indexes, Tail& tail,
                  Meter* meter) {
  BatchReader reader(tail.file, tail.size, kScanChunk);
  const auto remedy = [&] {
    return in_cluster(env, place) ? std::string() : repair_hint(place, "to remove the damage");
  };
  Result<void> accepted;
  const auto on_batch = [&](std::int64_t position, const BatchView& batch) -> Result<void> {
    // An index entry after the damage would hide it from the next appender.
    if (!accepted) return {};
    if (meter != nullptr) meter->add(batch.header.size());
    return take_batch(tail, indexes, position, batch.header);
  };
  const auto on_rot = [&](const Rot& rot) {
    tail.rot = true;
    if (accepted) accepted = note_lost_offsets(place, rot.first, rot.behind.header.base_offset);
    if (!accepted) return;
    env.reporter.warning(
        fmt::format("'{}' is damaged at byte {}: offsets {} to {} are unreadable; new records are "
                    "appended after them",
                    segment_path(place.dir, tail.base, kLogSuffix), rot.position, rot.first.value(),
                    rot.behind.header.base_offset.value() - 1),
        {remedy()});
  };
  TRY_ASSIGN(const WalkEnd end,
             walk_segment(reader, expected, tail.next_offset, rules, on_batch, on_rot));
  if (!accepted) {
    accepted.error().hints = {remedy()};  // appending alone does not get past it
    return fail(accepted.error());
  }
  tail.size = end.size;
  tail.next_offset = end.next_offset;
  return end.bytes_left;
}

bool is_zero_filled(Bytes bytes) {
  return std::ranges::all_of(bytes, [](std::byte b) { return b == std::byte{0}; });
}

/// Appends bytes [from, size) of `source` to `target`; blocks of zeros stay holes.
Result<std::int64_t> save_bytes(File& source, std::int64_t from, File& target, std::int64_t at) {
  Buffer chunk(kCopyChunk);
  for (;;) {
    chunk.resize(kCopyChunk);
    TRY_ASSIGN(const std::size_t got, source.read_at(chunk.mutable_bytes(), from));
    const Bytes read = chunk.bytes().first(got);
    if (!is_zero_filled(read)) TRY(target.write_at(read, at));
    from += static_cast<std::int64_t>(got);
    at += static_cast<std::int64_t>(got);
    if (got < kCopyChunk) return at;
  }
}

Result<bool> only_zeros_follow(const Tail& tail) {
  Buffer chunk(kCopyChunk);
  chunk.resize(kCopyChunk);
  for (std::int64_t at = tail.size;; at += std::int64_t{kCopyChunk}) {
    TRY_ASSIGN(const std::size_t got, tail.file->read_at(chunk.mutable_bytes(), at));
    if (!is_zero_filled(chunk.bytes().first(got))) return false;
    if (got < kCopyChunk) return true;
  }
}

/// Saves and cuts all behind `tail.size` of the tail's segment, and the segments `later`.
/// `unsynced`: that is beyond the recovery point, where zeros are normal after a power cut, and are
/// neither saved nor reported.
Result<void> cut(const LogEnv& env, const PartitionPlace& place, const std::vector<Offset>& later,
                 bool unsynced, Tail& tail) {
  bool zeros = false;
  if (unsynced && later.empty()) {
    TRY_ASSIGN(zeros, only_zeros_follow(tail));
  }
  TRY_ASSIGN(const std::string saved, free_cut_name(env.fs, place, tail.next_offset));
  std::int64_t saved_size = 0;
  // The cut file tells an election that this replica may lack records.
  if (!zeros || in_cluster(env, place)) {
    TRY_ASSIGN(saved_size, save_cut(env, place, saved, later, tail));
  }
  TRY(later.empty() ? unlink_if_there(env.fs, join_path(place.dir, kStableFile))
                    : remove_search_hints(env, place));
  for (auto base = later.rbegin(); base != later.rend(); ++base) {
    for (const char* suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix}) {
      auto gone = env.fs.unlink(segment_path(place.dir, *base, suffix));
      if (!gone && gone.error().code != Errc::kNotFound) return gone;
    }
  }
  TRY(tail.file->truncate(tail.size));
  TRY(tail.file->sync());
  TRY(env.fs.sync_dir(place.dir));
  tail.cut = true;
  if (zeros) return {};
  env.reporter.warning(
      fmt::format("{}: truncated the last {} bytes, from offset {} on, at an incomplete or damaged "
                  "batch; they are saved in '{}'",
                  place.name(), saved_size, tail.next_offset.value(), saved),
      {in_cluster(env, place) ? std::string()
                              : repair_hint(place, "to salvage any intact batches")});
  return {};
}

/// Producer snapshots of offsets that are no more.
Result<void> drop_snapshots(const LogEnv& env, const PartitionPlace& place,
                            const PartitionFiles& files, Offset end) {
  for (const Offset at : files.snapshots) {
    if (at <= end) continue;
    auto gone = env.fs.unlink(segment_path(place.dir, at, kSnapshotSuffix));
    if (!gone && gone.error().code != Errc::kNotFound) return gone;
  }
  return {};
}

Result<std::shared_ptr<File>> open_log(const LogEnv& env, const PartitionPlace& place,
                                       Offset base) {
  TRY_ASSIGN(std::unique_ptr<File> file, env.fs.open(segment_path(place.dir, base, kLogSuffix),
                                                     OpenMode::kReadWrite, env.file_mode));
  return std::shared_ptr<File>(std::move(file));
}

Result<SegmentIndexes> open_indexes(const LogEnv& env, const PartitionPlace& place,
                                    const Tail& tail) {
  TRY_ASSIGN(const FileStat st, tail.file->stat());
  return SegmentIndexes::open(env.fs, place.dir, tail.base, *tail.file, st.size,
                              place.config.index_interval_bytes, env.file_mode);
}

/// Passes what is whole and in its place, checked by several threads, from `tail.size` on; where
/// anything else stands, the walk goes on and judges it. `starts`: where batches begin by an index
/// that need not be right.
Result<void> pass_whole(const LogEnv& env, const PartitionPlace& place,
                        std::vector<std::int64_t> starts, std::optional<Offset>& expected,
                        SegmentIndexes& indexes, Tail& tail, Meter& meter) {
  if (env.helpers == nullptr || env.helpers->size() < 2) return {};
  TRY_ASSIGN(const FileStat st, tail.file->stat());
  if (st.size - tail.size < 2 * RangeChecks::kRangeBytes) return {};
  std::erase_if(starts, [&](std::int64_t at) { return at <= tail.size; });
  starts.insert(starts.begin(), tail.size);
  const auto ranges =
      std::make_shared<RangeChecks>(tail.file, starts, st.size, 2 * env.helpers->size(), false);
  const auto pass = [&]() -> Result<void> {
    for (;;) {
      env.helpers->ask(ranges);
      TRY_ASSIGN(const auto range, ranges->take(tail.size));
      if (!range) return {};
      for (const CheckedBatch& batch : range->batches) {
        const std::int64_t end = batch.position + batch.header.size();
        if (!offset_fits(batch.header, expected, place.dense) ||
            (expected && offset_grown(tail.file, batch.header, end, *expected)))
          return {};
        TRY(take_batch(tail, indexes, batch.position, batch.header));
        tail.size = end;
        tail.next_offset = batch.header.next_offset();
        expected = tail.next_offset;
        meter.add(batch.header.size());
      }
      if (range->batches.empty()) return {};
    }
  };
  auto passed = pass();
  env.helpers->forget(ranges);
  return passed;
}

/// Checks one segment from `from` (or its base) to its end; `tail` becomes its end and keeps the
/// epoch. True when it ends in bytes that are no whole batch.
Result<bool> check_segment(const LogEnv& env, const PartitionPlace& place, Offset base,
                           const RecoveryStart& from, std::optional<SegmentIndexes>& indexes,
                           Tail& tail, Meter& meter) {
  const Epoch epoch = tail.epoch;
  const bool transactional = tail.transactional;
  tail = Tail{};
  tail.base = tail.next_offset = base;
  tail.epoch = epoch;
  tail.transactional = transactional;
  TRY_ASSIGN(tail.file, open_log(env, place, base));
  // Before the index loses what cannot be trusted of it. A hint: without it one thread checks all.
  TRY_ASSIGN(const FileStat st, tail.file->stat());
  const auto starts =
      RangeChecks::starts(env.fs, segment_path(place.dir, base, kIndexSuffix), st.size);
  TRY_ASSIGN(SegmentIndexes opened, open_indexes(env, place, tail));
  TRY(opened.distrust_behind(from.indexed));
  tail.size = opened.resume_position();
  meter.add(tail.size);
  indexes = std::move(opened);
  std::optional<Offset> expected = tail.size == 0 ? std::optional(tail.next_offset) : std::nullopt;
  if (starts) TRY(pass_whole(env, place, *starts, expected, *indexes, tail, meter));
  const WalkRules rules{.dense = place.dense,
                        .pass_rot = from.keep_rot,
                        .rot_below = from.recovery_point,
                        .still_dense = place.still_dense,
                        .stop_at_holes = true};
  return walk(env, place, rules, expected, *indexes, tail, &meter);
}

Result<void> copy_synced(const LogEnv& env, const std::string& from, const std::string& to) {
  TRY_ASSIGN(const auto source, env.fs.open(from, OpenMode::kRead, 0));
  TRY_ASSIGN(const auto target, env.fs.open(to, OpenMode::kReplace, env.file_mode));
  TRY_ASSIGN(const std::int64_t size, save_bytes(*source, 0, *target, 0));
  TRY(target->truncate(size));
  return target->sync();
}

}  // namespace

bool may_end_at_damage(const LogEnv& env, const PartitionPlace& place,
                       const std::optional<PartitionState>& state, const std::string& boot,
                       const FileStat& folder) {
  if (state && state->same_life(boot, folder)) return false;
  if (!place.ours || place.replicated) return true;
  // A power cut may tear the state file and change the device number, but no more than that.
  if (!state) return env.fs.stat(state_path(place.dir)).has_value();
  return state->inode == folder.inode && state->boot_id != boot;
}

Result<Tail> scan_tail(const LogEnv& env, const PartitionPlace& place, Offset base,
                       Offset recovery_point, SegmentIndexes& indexes, std::shared_ptr<File> file) {
  Tail tail;
  tail.base = tail.next_offset = base;
  tail.file = std::move(file);
  tail.size = indexes.resume_position();
  const auto expected = tail.size == 0 ? std::optional(base) : std::nullopt;
  TRY_ASSIGN(const bool torn, walk(env, place,
                                   {.dense = place.dense,
                                    .pass_rot = true,
                                    .rot_below = recovery_point,
                                    .still_dense = place.still_dense},
                                   expected, indexes, tail, nullptr));
  const bool unsynced = tail.next_offset >= recovery_point;
  // A replica fetches the records again. Its cut file tells the controller that it may lack some.
  if (torn && (place.replicated || unsynced))
    TRY(cut(env, place, {}, place.ours && unsynced, tail));
  return tail;
}

Result<Tail> recover_from(const LogEnv& env, const PartitionPlace& place,
                          const PartitionFiles& files, RecoveryStart start,
                          std::optional<SegmentIndexes>& indexes) {
  CHECK(!files.segments.empty());
  const auto end = files.segments.end();
  auto segment = std::upper_bound(files.segments.begin(), end, start.indexed);
  if (segment != files.segments.begin()) --segment;
  Meter meter(env, place);
  if (env.checking) {
    for (auto each = segment; each != end; ++each) {
      TRY_ASSIGN(const FileStat st, stat_segment_log(env.fs, place.dir, *each));
      meter.expect(st.size);
    }
  }
  Tail tail;
  for (;;) {
    TRY_ASSIGN(bool torn, check_segment(env, place, *segment, start, indexes, tail, meter));
    const auto next = segment + 1;
    const bool ends_early = tail.next_offset < start.recovery_point;
    if (next == end && ends_early && start.indexed > *segment) {
      // Beyond the log end (a copy made under writers): the last segment is checked from its base.
      start.indexed = *segment;
      continue;
    }
    if (torn && ends_early && start.keep_damaged_end) {
      TRY_ASSIGN(const bool incomplete, is_incomplete_batch(*tail.file, tail.size));
      tail.damaged_end = !start.copied || !incomplete;
    }
    if (!torn && next != end)
      torn = *next < tail.next_offset || (*next > tail.next_offset && place.dense_now());
    const bool all_synced = next != end && (start.keep_rot || *next <= start.recovery_point);
    if (torn && !tail.damaged_end && !all_synced) {
      TRY(cut(env, place, {next, end}, !ends_early, tail));
      TRY(drop_snapshots(env, place, files, tail.next_offset));
      break;
    }
    if (auto synced = tail.file->sync(); !synced) {
      (void)distrust_segment(env, place, *segment);  // the first failure is the one to report
      return fail(synced.error());
    }
    if (next == end) break;
    TRY(indexes->close_segment(*tail.file));
    TRY(indexes->sync());
    segment = next;
  }
  TRY(env.fs.sync_dir(place.dir));
  meter.end();
  return tail;
}

std::string cut_path(const PartitionPlace& place, Offset offset) {
  return fmt::format("{}/spool.cut-{}", place.dir, offset.value());
}

Result<std::string> free_cut_name(Fs& fs, const PartitionPlace& place, Offset offset) {
  for (int i = 0;; ++i) {
    const std::string path = cut_path(place, offset) + (i == 0 ? "" : fmt::format("-{}", i));
    const auto there = fs.stat(path);
    if (there) continue;
    if (there.error().code == Errc::kNotFound) return path;
    return fail(there.error());
  }
}

Result<std::int64_t> save_cut(const LogEnv& env, const PartitionPlace& place,
                              const std::string& path, const std::vector<Offset>& later,
                              const Tail& tail) {
  const auto copy = [&]() -> Result<std::int64_t> {
    TRY_ASSIGN(const auto target, env.fs.open(path, OpenMode::kReplace, env.file_mode));
    TRY_ASSIGN(std::int64_t size, save_bytes(*tail.file, tail.size, *target, 0));
    for (const Offset base : later) {
      TRY_ASSIGN(const auto source,
                 env.fs.open(segment_path(place.dir, base, kLogSuffix), OpenMode::kRead, 0));
      TRY_ASSIGN(size, save_bytes(*source, 0, *target, size));
    }
    TRY(target->truncate(size));
    TRY(target->sync());
    TRY(env.fs.sync_dir(place.dir));
    return size;
  };
  auto size = copy();
  // Half a copy helps nobody, and on a full disk each try would leave one more.
  if (!size) (void)env.fs.unlink(path);
  return size;
}

Result<void> rewrite_suspect(const LogEnv& env, const PartitionPlace& place, Offset base) {
  const std::string path = segment_path(place.dir, base, kLogSuffix);
  const std::string copy = join_path(place.dir, "spool.rewrite.tmp");
  auto done = copy_synced(env, path, copy);
  if (done) done = env.fs.rename(copy, path);
  if (!done) {
    (void)env.fs.unlink(copy);  // the first failure is the one to report
    return done;
  }
  return env.fs.sync_dir(place.dir);
}

Result<void> distrust_segment(const LogEnv& env, const PartitionPlace& place, Offset base) {
  if (rewrite_suspect(env, place, base)) return {};
  TRY_ASSIGN(auto state, read_state(env.fs, place.dir));
  if (!state) return {};  // everything is checked by the next opener
  state->suspect_from = state->suspect ? std::min(state->suspect_from, base) : base;
  state->suspect = true;
  return write_state(env.fs, place.dir, *state, env.file_mode, Durability::kNone);
}

}  // namespace spool
