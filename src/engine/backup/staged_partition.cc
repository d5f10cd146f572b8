#include "engine/backup/staged_partition.h"

#include <algorithm>
#include <array>
#include <cerrno>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/text_file.h"
#include "engine/backup/history.h"
#include "engine/backup/lost_keys.h"
#include "engine/backup/staged_files.h"
#include "engine/backup/staged_merge.h"
#include "log/appender.h"
#include "log/checkpoint.h"
#include "log/cursor.h"
#include "log/deletion/expiry.h"
#include "log/deletion/retention.h"
#include "log/epochs.h"
#include "log/lookup.h"
#include "log/remote_log.h"

namespace spool::backup {
namespace {

constexpr Offset kNoNextSegment{INT64_MAX};

Result<bool> same_bytes(const LogEnv& env, File& a, std::int64_t a_at, File& b, std::int64_t b_at,
                        std::int64_t bytes) {
  constexpr std::int64_t kChunk = std::int64_t{256} << 10;
  Buffer first;
  Buffer second;
  for (std::int64_t done = 0; done < bytes; done += kChunk) {
    TRY(env.go_on());
    const auto size = static_cast<std::size_t>(std::min(kChunk, bytes - done));
    first.resize(size);
    second.resize(size);
    TRY_ASSIGN(const std::size_t got_first, a.read_at(first.mutable_bytes(), a_at + done));
    TRY_ASSIGN(const std::size_t got_second, b.read_at(second.mutable_bytes(), b_at + done));
    if (got_first != size || got_second != size || first.text() != second.text()) return false;
  }
  return true;
}

class PartitionStager {
 public:
  PartitionStager(const LogEnv& backup, const LogEnv& staging, const PartitionPlace& place,
                  const SourcePartition& source, const SavedPartition& previous, TimestampMs since)
      : backup_(backup),
        env_(staging),
        place_(place),
        source_(source),
        previous_(previous),
        since_(since),
        previous_dir_(join_path(backup.root, place.name())) {}

  Result<StagedPartition> run();

 private:
  /// The start of a source segment that the previous backup has, in pieces that need no merge.
  /// The others are copied again with the growth, and find_loss() compares them with that copy.
  struct Prefix {
    Offset end;
    std::int64_t bytes = 0;
    std::vector<Offset> segments = {};
  };
  Result<Prefix> find_prefix(Offset base, const SourceSegment& segment, Offset next_base);
  Result<Offset> add_segment(Offset base, const SourceSegment& segment, Offset next_base);
  Result<void> make_folder();
  Result<void> complete_folder();
  Result<void> sync_source();
  [[nodiscard]] Offset deleted_below(const RemoteLog& remote) const;
  [[nodiscard]] bool fills_size_limit(const RemoteLog& remote) const;
  [[nodiscard]] bool has_records(Offset from, Offset to) const;
  [[nodiscard]] bool has_expired(const PartitionPlace& older, Offset base) const;
  void note_dropped(const PartitionPlace& older, Offset base, Offset from, Offset to);
  void note_dropped_end(Offset from, Offset vanished, Offset to);
  [[nodiscard]] bool follows_untouched_segment(Offset offset) const;
  [[nodiscard]] std::int64_t previous_bytes(Offset base, const char* suffix) const;
  [[nodiscard]] bool is_up_to_date() const;
  [[nodiscard]] KeyComparison::Tombstones possible_tombstones() const;
  Result<void> find_loss();

  const LogEnv& backup_;
  const LogEnv& env_;
  const PartitionPlace& place_;
  const SourcePartition& source_;
  const SavedPartition& previous_;
  const TimestampMs since_;
  const std::string previous_dir_;
  StagedPartition out_;
  std::set<Offset> shared_;
  std::vector<Offset> empty_;
  bool has_folder_ = false;
  /// After the segments added so far; unset if the open transactions are unknown.
  std::optional<ProducerReplay> producers_{std::in_place};
};

/// The size of a segment's file in the previous backup; -1 if there is none.
std::int64_t PartitionStager::previous_bytes(Offset base, const char* suffix) const {
  const auto stat = env_.fs.stat(segment_path(previous_dir_, base, suffix));
  return stat ? stat->size : -1;
}

Result<PartitionStager::Prefix> PartitionStager::find_prefix(Offset base,
                                                             const SourceSegment& segment,
                                                             Offset next_base) {
  Prefix prefix{base};
  std::vector<std::int64_t> sizes;
  while (prefix.bytes < segment.bytes && previous_.segments.contains(prefix.end)) {
    const SavedSegment& saved = previous_.segments.at(prefix.end);
    const std::int64_t rest = segment.bytes - prefix.bytes - saved.bytes;
    if (saved.kind != SavedSegment::Kind::kCopied || rest < 0) break;
    if (saved.missing || previous_bytes(prefix.end, kIndexSuffix) < 0 ||
        previous_bytes(prefix.end, kTimeIndexSuffix) < 0)
      break;
    // Where the source's segments overlap, the rest would take the name of another.
    if (rest > 0 && saved.end >= next_base) break;
    TRY_ASSIGN(const auto original, segment.open(env_.fs));
    TRY_ASSIGN(const auto copy, open_segment_log(env_.fs, previous_dir_, prefix.end));
    // A segment file is only appended to, so its last copied batch vouches for those before.
    const bool same_file = saved.source_inode == segment.stat.inode;
    const std::int64_t from = same_file ? saved.last_position : 0;
    TRY_ASSIGN(const bool same,
               same_bytes(env_, *copy, from, *original, prefix.bytes + from,
                          same_file ? std::int64_t{kBatchHeaderBytes} : saved.bytes));
    if (!same) break;
    prefix.segments.push_back(std::exchange(prefix.end, saved.end));
    prefix.bytes += saved.bytes;
    sizes.push_back(saved.bytes);
  }
  const std::size_t kept =
      pieces_to_keep(sizes, segment.bytes - prefix.bytes, next_base != kNoNextSegment);
  for (; prefix.segments.size() > kept; prefix.segments.pop_back()) {
    prefix.end = prefix.segments.back();
    prefix.bytes -= previous_.segments.at(prefix.end).bytes;
  }
  return prefix;
}

/// Returns the offset at which the segment ends.
Result<Offset> PartitionStager::add_segment(Offset base, const SourceSegment& segment,
                                            Offset next_base) {
  if (segment.bytes == 0) empty_.push_back(base);
  TRY_ASSIGN(const Prefix prefix, find_prefix(base, segment, next_base));
  for (const Offset shared : prefix.segments) {
    shared_.insert(shared);
    SavedSegment& saved = out_.saved.segments[shared] = previous_.segments.at(shared);
    saved.source_inode = segment.stat.inode;
    if (source_.plain) {
      saved.stable = saved.end;
    } else if (saved.txn_index_bytes !=
               std::max<std::int64_t>(previous_bytes(shared, kTxnIndexSuffix), 0)) {
      saved.stable = Offset(-1);
    }
    producers_.reset();
    if (saved.stable == saved.end) producers_.emplace();
  }
  if (prefix.bytes == segment.bytes) return prefix.end;
  TRY(make_folder());
  TRY_ASSIGN(const SavedSegment copy, copy_segment(env_, place_, prefix.end, segment, prefix.bytes,
                                                   producers_ ? &*producers_ : nullptr));
  if (copy.kind == SavedSegment::Kind::kDamaged) producers_.reset();
  out_.saved.segments[prefix.end] = copy;
  out_.copied_bytes += copy.bytes;
  if (copy.kind == SavedSegment::Kind::kDamaged && !out_.damage) out_.damage = copy.end;
  return copy.end;
}

Result<void> PartitionStager::make_folder() {
  return std::exchange(has_folder_, true) ? Result<void>()
                                          : env_.fs.make_dir(place_.dir, env_.dir_mode);
}

Result<void> PartitionStager::complete_folder() {
  TRY(make_folder());
  for (const Offset base : shared_)
    TRY(share_segment(env_, previous_dir_, place_.dir, base));
  for (const Offset base : empty_)
    TRY(ensure_segment(env_, place_.dir, base));
  SmallFiles files = source_.files;
  if (!source_.stable_file.empty()) files[kStableFile] = source_.stable_file;
  for (const auto& [name, text] : files)
    TRY(write_new_file(env_.fs, join_path(place_.dir, name), text, env_.file_mode));
  TRY_ASSIGN(const FileStat folder, env_.fs.stat(place_.dir));
  return write_state(env_.fs, place_.dir,
                     {env_.boot_id, folder.device, folder.inode,
                      std::max(source_.end, source_.recovery_point), source_.plain},
                     env_.file_mode, Durability::kNone);
}

/// Otherwise a power failure could leave the source older than its backup.
Result<void> PartitionStager::sync_source() {
  if (out_.copied_bytes == 0 || source_.recovery_point >= source_.end) return {};
  TRY_ASSIGN(const auto active, source_.segments.rbegin()->second.open(env_.fs));
  auto synced = active->sync();
  const bool read_only =
      !synced && (synced.error().sys_errno == EROFS || synced.error().sys_errno == EINVAL);
  return read_only ? Result<void>() : synced;
}

/// The offset up to which spool itself may have deleted the source's segments. It moves the first
/// leader epoch along, except that a size limit and offloading may do so later.
Offset PartitionStager::deleted_below(const RemoteLog& remote) const {
  // A size limit leaves more than this share of itself, even if producer snapshots take half.
  constexpr std::int64_t kLimitShare = 3;
  const Offset first = source_.segments.begin()->first;
  std::int64_t bytes = remote.bytes() + place_.config.segment_bytes;
  for (const auto& [base, segment] : source_.segments)
    bytes += segment.bytes;
  const std::int64_t limit = place_.config.retention_bytes;
  const bool by_size = limit >= 0 && (!place_.dense || bytes >= limit / kLimitShare);
  if (!place_.ours || by_size || !source_.files.contains(kEpochFile)) return first;
  const auto epochs = parse_epochs(source_.files.at(kEpochFile), kEpochFile);
  if (!epochs || epochs->empty()) return first;
  return std::min(first, std::max(epochs->front().start, remote.end()));
}

/// Whether the limit has no room for one more old segment, and for the active one to grow. Large
/// batches make segments larger than configured.
bool PartitionStager::fills_size_limit(const RemoteLog& remote) const {
  const std::int64_t limit = place_.config.retention_bytes;
  std::int64_t bytes = remote.bytes();
  std::int64_t largest = place_.config.segment_bytes;
  for (const auto& [base, segment] : source_.segments) {
    bytes += segment.bytes;
    largest = std::max(largest, segment.bytes);
  }
  for (const auto& [base, segment] : previous_.segments)
    largest = std::max(largest, segment.bytes);
  return limit >= 0 && bytes + 2 * largest >= limit;
}

/// In the staged partition. Damage counts as records, since it is reported as damage.
bool PartitionStager::has_records(Offset from, Offset to) const {
  Cursor cursor(env_, place_, from);
  for (;;) {
    const auto step = cursor.next();
    if (!step) return true;
    if (*step == Cursor::Step::kEnd || cursor.batch().header.base_offset >= to) return false;
    if (cursor.batch().header.count > 0) return true;
  }
}

/// For a segment of the previous backup.
bool PartitionStager::has_expired(const PartitionPlace& older, Offset base) const {
  const auto cutoff = expiry_cutoff(env_, place_);
  return cutoff && segment_older(backup_, older, base, *cutoff).value_or(false);
}

/// Lists the offsets [from, to) of the previous backup's segment `base` if the source has none of
/// them and they have not expired. A trim, a size limit and compaction leave no proof of that.
void PartitionStager::note_dropped(const PartitionPlace& older, Offset base, Offset from,
                                   Offset to) {
  const Offset first = source_.segments.begin()->first;
  if (from >= to || is_internal_topic(place_.topic) ||
      (to > first && (place_.dense || has_records(std::max(from, first), to))))
    return;
  if (has_expired(older, base)) return;
  if (out_.dropped.empty() || out_.dropped.back().second != from)
    out_.dropped.emplace_back(from, to);
  out_.dropped.back().second = to;
}

/// Lists the end of a segment [from, to) that the source has only the start of, if a key has
/// `vanished` with it. After a compaction, a truncated file looks like expired tombstones.
void PartitionStager::note_dropped_end(Offset from, Offset vanished, Offset to) {
  if (is_internal_topic(place_.topic) || has_records(vanished, to)) return;
  Offset end = from;
  for (Cursor cursor(env_, place_, from);
       cursor.next() == Cursor::Step::kBatch && cursor.batch().header.base_offset < to;)
    if (cursor.batch().header.count > 0) end = cursor.batch().header.next_offset();
  if (end > from) out_.dropped.emplace_back(end, to);
}

/// Whether the source's last segment that begins at or before `offset` ends before it, and is the
/// very file that was copied. Compaction removes a segment only by rewriting the one before it.
bool PartitionStager::follows_untouched_segment(Offset offset) const {
  const auto next = source_.segments.upper_bound(offset);
  if (next == source_.segments.begin()) return false;
  const auto& [base, segment] = *std::prev(next);
  const auto after_copy = out_.saved.segments.upper_bound(offset);
  if (after_copy == out_.saved.segments.begin()) return false;
  const Offset last_piece = std::prev(after_copy)->first;
  if (last_piece < base || !shared_.contains(last_piece)) return false;
  const SavedSegment& copy = previous_.segments.at(last_piece);
  return copy.end <= offset && copy.source_inode == segment.stat.inode &&
         copy.modified == segment.stat.modified;
}

/// Kafka's cleaner removes the empty batch that a repair leaves, but not the file with the damaged
/// bytes. Recovery leaves such a file too, but then the offset is used again.
KeyComparison::Tombstones PartitionStager::possible_tombstones() const {
  const auto shows_repair = [&](const auto& file) {
    std::string_view name = file.first;
    const std::string_view kind = take_field(name, '-');
    std::int64_t at = 0;
    return (kind == "spool.cut" || kind == "spool.salvaged") && file.second.modified >= since_ &&
           number(take_field(name, '-'), at) && Offset(at) < source_.end &&
           Offset(at) >= source_.segments.begin()->first &&
           !has_records(Offset(at), Offset(at + 1));
  };
  if (out_.damage || std::ranges::any_of(source_.omitted, shows_repair))
    return KeyComparison::Tombstones::kNone;
  return previous_.segments.rbegin()->second.kind == SavedSegment::Kind::kAdded
             ? KeyComparison::Tombstones::kAny
             : KeyComparison::Tombstones::kAtUnusedOffsets;
}

/// Accounts for every batch of the segments that the backup is about to drop.
Result<void> PartitionStager::find_loss() {
  if (source_.segments.empty()) return {};
  TRY_ASSIGN(const auto trimmed, checkpoint_offset(env_, kLogStartCheckpoint, place_));
  RemoteLogPtr remote = std::make_shared<RemoteLog>();
  // A manifest that cannot be read is reported later, and vouches for nothing.
  if (source_.files.contains(kRemoteLogFile))
    remote = parse_remote_log(source_.files.at(kRemoteLogFile), kRemoteLogFile).value_or(remote);
  const Offset first = source_.segments.begin()->first;
  const Offset explained = std::max(trimmed.value_or(Offset(0)), std::min(first, remote->end()));
  const Offset start = std::max(deleted_below(*remote), explained);
  PartitionPlace older = place_;
  older.dir = previous_dir_;
  std::optional<Offset> first_changed;
  for (const auto& [base, saved] : previous_.segments) {
    if (shared_.contains(base) || saved.kind == SavedSegment::Kind::kAdded) continue;
    if (saved.missing && previous_bytes(base, kLogSuffix) <= 0) continue;
    const auto next = previous_.segments.upper_bound(base);
    const Offset end = next == previous_.segments.end() ? previous_.end : next->first;
    const Offset from = std::max(base, start);
    note_dropped(older, base, std::max(base, explained), saved.end);
    // Retention moves the first leader epoch only after it has removed the segments.
    if (from >= end || (end <= first && has_expired(older, base))) continue;
    if (!first_changed) first_changed = std::max(from, first);
    if (from < saved.end && (from < first || follows_untouched_segment(from))) {
      out_.lost = from;
    } else {
      TRY_ASSIGN(out_.lost,
                 first_lost_offset(backup_, older, env_, place_, std::max(from, first), end));
    }
    if (out_.lost) break;
  }
  std::map<Offset, Offset> last_vanished;  // by segment
  const auto on_vanished = [&](Offset offset) {
    const auto next = previous_.segments.upper_bound(offset);
    if (next == previous_.segments.begin()) return;
    Offset& last = last_vanished[std::prev(next)->first];
    last = std::max(last, offset);
  };
  if (!out_.lost && !place_.dense && first_changed) {
    TRY_ASSIGN(out_.lost,
               find_lost_key({backup_, older, env_, place_, std::max(start, first), *first_changed,
                              previous_.end, source_.end, possible_tombstones(), on_vanished}));
  }
  if (fills_size_limit(*remote)) out_.over_size_below = first;
  if (!place_.dense)
    std::erase_if(out_.dropped, [&](const auto& range) {
      return is_superseded(backup_, older, env_, place_, range.first, range.second);
    });
  for (const auto& [base, offset] : last_vanished)
    note_dropped_end(std::max({base, start, first}), offset, previous_.segments.at(base).end);
  std::ranges::sort(out_.dropped);
  return {};
}

/// Whether the previous backup has every file that would be staged.
bool PartitionStager::is_up_to_date() const {
  if (has_folder_ || out_.saved != previous_ || source_.segments.empty()) return false;
  const auto has = [&](const std::string& name) {
    return env_.fs.stat(join_path(previous_dir_, name)).has_value();
  };
  const auto has_empty = [&](Offset base) {
    return std::ranges::all_of(
        std::array{kLogSuffix, kIndexSuffix, kTimeIndexSuffix},
        [&](const char* suffix) { return previous_bytes(base, suffix) >= 0; });
  };
  const auto is_indexed = [](const auto& entry) { return entry.second.stable >= Offset(0); };
  return has(kStateFile) && std::ranges::all_of(empty_, has_empty) &&
         std::ranges::all_of(source_.files, has, &SmallFiles::value_type::first) &&
         std::ranges::all_of(previous_.segments, is_indexed);
}

Result<StagedPartition> PartitionStager::run() {
  std::string names;
  std::optional<Offset> end;
  Offset swapped_end(0);  // the output of a compaction replaces the segments that begin below
  for (const auto& [base, segment] : source_.segments) {
    if (base < swapped_end) continue;
    if (place_.dense && end && base > *end && !out_.damage) out_.damage = end;
    const auto next = source_.segments.upper_bound(base);
    TRY_ASSIGN(
        const Offset reached,
        add_segment(base, segment, next == source_.segments.end() ? kNoNextSegment : next->first));
    end = std::max(reached, end.value_or(reached));
    if (segment.path.ends_with(kLogSwapSuffix)) swapped_end = reached;
    names += fmt::format("{}\n", base.value());
  }
  if (source_.end < source_.recovery_point && !out_.damage) out_.damage = source_.end;
  for (const auto& [name, text] : source_.files)
    names += name + text;
  out_.saved.end = source_.end;
  out_.saved.files_crc = crc32c(as_bytes(names));
  if (is_up_to_date() && !is_internal_topic(place_.topic)) return out_;
  TRY(complete_folder());
  TRY(sync_source());
  TRY(find_loss());
  return out_;
}

}  // namespace

Result<StagedPartition> stage_partition(const LogEnv& backup, const LogEnv& staging,
                                        const PartitionPlace& place, const SourcePartition& source,
                                        const SavedPartition& previous, TimestampMs since) {
  return PartitionStager(backup, staging, place, source, previous, since).run();
}

Result<void> stage_previous(const LogEnv& backup, const LogEnv& staging, const std::string& name,
                            const SavedPartition& previous) {
  const std::string from = join_path(backup.root, name);
  const std::string to = join_path(staging.root, name);
  TRY(staging.fs.make_dir(to, staging.dir_mode));
  TRY_ASSIGN(const PartitionFiles files, list_partition(staging.fs, from));
  for (const Offset base : files.segments)
    TRY(previous.segments.contains(base) ? share_segment(staging, from, to, base)
                                         : ensure_segment(staging, to, base));
  for (const char* file : {kMetadataFile, kEpochFile}) {
    const auto text = read_file(staging.fs, join_path(from, file));
    if (!text && text.error().code != Errc::kNotFound) return fail(text.error());
    if (text) TRY(write_new_file(staging.fs, join_path(to, file), *text, staging.file_mode));
  }
  TRY_ASSIGN(const FileStat folder, staging.fs.stat(to));
  return write_state(staging.fs, to, {staging.boot_id, folder.device, folder.inode, previous.end},
                     staging.file_mode, Durability::kNone);
}

Result<void> begin_additions(const LogEnv& staging, const PartitionPlace& place) {
  TRY_ASSIGN(const PartitionView view, view_partition(staging, place));
  if (view.files.segments.empty()) return {};
  return ensure_segment(staging, place.dir, view.log_end);
}

Result<void> note_additions(Fs& fs, const std::string& dir, SavedPartition& saved) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(fs, dir));
  for (const Offset base : files.segments) {
    if (saved.segments.contains(base)) continue;
    TRY_ASSIGN(const FileStat stat, stat_segment_log(fs, dir, base));
    if (stat.size > 0)
      saved.segments[base] = {SavedSegment::Kind::kAdded, stat.size, stat.modified};
  }
  return {};
}

}  // namespace spool::backup
