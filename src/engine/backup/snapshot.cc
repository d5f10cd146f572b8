#include "engine/backup/snapshot.h"

#include <algorithm>
#include <sys/resource.h>

#include <fmt/format.h>

#include "engine/backup/jobs.h"
#include "engine/backup/manifest.h"
#include "io/write_pause.h"
#include "log/appender.h"
#include "log/check/file_kinds.h"
#include "log/checkpoint.h"
#include "log/cursor.h"
#include "log/lookup.h"
#include "log/recover.h"
#include "store/log_dir.h"

namespace spool::backup {
namespace {

constexpr int kPauseAttempts = 20;

bool belongs_in_backup(std::string_view name) {
  return name == kLogStartCheckpoint || name == kCleanerCheckpoint ||
         has_backup_rule(FileKind::Scope::kDirectory, name, FileKind::Backup::kCopied);
}

/// The name of the file that an intermediate file is about to replace, or else `name`.
std::string_view without_tmp(std::string_view name) {
  return name.ends_with(".tmp") ? name.substr(0, name.rfind('.')) : name;
}

bool is_omitted_from_partition(std::string_view name) {
  return !is_log_file(without_tmp(name)) ||
         has_backup_rule(FileKind::Scope::kPartition, without_tmp(name),
                         FileKind::Backup::kReported);
}

/// A folder that is named like a partition is not omitted if its topic is being created or deleted.
bool is_omitted_from_directory(const LogEnv& env, const DirEntry& entry) {
  const std::string_view name = without_tmp(entry.name);
  if (is_unmanaged(name)) return false;
  if (entry.is_dir) {
    if (!is_partition_folder(name) && !name.ends_with("-delete")) return true;
    const auto inside = env.fs.list(join_path(env.root, entry.name));
    return inside && std::ranges::any_of(*inside, is_omitted_from_partition, &DirEntry::name);
  }
  if (const FileKind* const kind = find_file_kind(FileKind::Scope::kDirectory, name))
    return kind->backup == FileKind::Backup::kReported;
  return std::ranges::count(kCheckpoints, name) == 0 && name != ".kafka_cleanshutdown";
}

Result<Snapshot> with_omitted_files(const LogEnv& env, Snapshot snapshot) {
  TRY_ASSIGN(const auto entries, env.fs.list(env.root));
  for (const DirEntry& entry : entries)
    if (!snapshot.partitions.contains(entry.name) && is_omitted_from_directory(env, entry))
      if (const auto stat = env.fs.stat(join_path(env.root, entry.name)))
        snapshot.omitted[entry.name] = *stat;
  return snapshot;
}

bool same_stat(const FileStat& a, const FileStat& b) {
  return a.same_file(b) && a.size == b.size && a.modified == b.modified;
}

/// File systems round times to a clock tick, and some to whole seconds.
bool is_settled(const FileStat& folder, TimestampMs now) {
  return now - folder.modified > (folder.modified.value() % 1000 == 0 ? 2100 : 50);
}

/// The names, sizes and small files.
Result<SourcePartition> list_source_partition(Fs& fs, const std::string& dir) {
  SourcePartition out;
  TRY_ASSIGN(const auto entries, fs.list(dir));
  for (const DirEntry& entry : entries) {
    const std::string path = join_path(dir, entry.name);
    const auto log = segment_base(entry.name, kLogSuffix);
    const auto swap = segment_base(entry.name, kLogSwapSuffix);
    if (log || (swap && !out.segments.contains(*swap))) {
      TRY_ASSIGN(const FileStat stat, fs.stat(path));
      out.segments[log ? *log : *swap] = {path, stat, stat.size};
    } else if (entry.name == kMetadataFile || entry.name == kEpochFile ||
               has_backup_rule(FileKind::Scope::kPartition, entry.name,
                               FileKind::Backup::kCopied)) {
      TRY_ASSIGN(out.files[entry.name], read_file(fs, path));
    } else if (is_omitted_from_partition(entry.name)) {
      if (const auto stat = fs.stat(path)) out.omitted[entry.name] = *stat;
    }
  }
  return out;
}

/// Where the next writer's recovery will end the segment. Beyond the recovery point, a power cut
/// can leave whole batches after a torn one. It can also bring back a state from before the first
/// transaction, so this corrects `plain`.
Result<WalkEnd> end_after_reboot(const LogEnv& env, const PartitionPlace& place, Offset base,
                                 const PartitionState& state, bool& plain) {
  constexpr std::size_t kReadBytes = std::size_t{64} << 10;
  TRY_ASSIGN(std::shared_ptr<File> file, open_segment_log(env.fs, place.dir, base));
  const std::int64_t from = base < state.checkpoint
                                ? position_for(env.fs, place.dir, base, *file, state.checkpoint - 1)
                                : 0;
  plain = plain && base <= state.checkpoint;
  const auto on_batch = [&](std::int64_t /*position*/, const BatchView& batch) {
    plain = plain && !batch.header.transactional();
    return env.go_on();
  };
  BatchReader reader(std::move(file), from, kReadBytes);
  return walk_segment(
      reader, from == 0 ? std::optional(base) : std::nullopt, base,
      {.dense = place.dense, .rot_below = state.trusted_point(), .still_dense = place.still_dense},
      on_batch, {});
}

class Observer {
 public:
  explicit Observer(Store& store) : store_(store), env_(store.env()) {
    constexpr std::int64_t kOtherFiles = 64;
    rlimit limit{};
    (void)::getrlimit(RLIMIT_NOFILE, &limit);
    spare_files_ =
        static_cast<std::int64_t>(std::min<rlim_t>(limit.rlim_cur, INT32_MAX)) - kOtherFiles;
  }

  /// True if nothing has changed since the previous pass.
  Result<bool> pass() {
    changed_.clear();
    if (auto done = observe_directory(); !done) {
      if (done.error().code != Errc::kNotFound) return fail(done.error());
      changed_ = done.error().message();
    }
    return changed_.empty();
  }
  [[nodiscard]] const std::string& last_change() const { return changed_; }

  Snapshot snapshot;

 private:
  Result<void> observe_directory();
  Result<void> observe(const PartitionPlace& place);
  Result<void> find_end(const PartitionPlace& place, const FileStat& folder, SourcePartition& now);
  Result<void> keep_open(SourcePartition& now, const SourcePartition& before);

  Store& store_;
  const LogEnv& env_;
  std::int64_t spare_files_ = 0;
  std::string changed_;
};

Result<void> Observer::observe_directory() {
  TRY_ASSIGN(SourceJobs jobs, observe_jobs(env_));
  if (jobs != snapshot.jobs) changed_ = "the checkpoint of a job keeps changing";
  snapshot.jobs = std::move(jobs);
  TRY_ASSIGN(SmallFiles files, read_directory_files(env_));
  if (files != snapshot.files || snapshot.topics.empty()) {
    if (files != snapshot.files) changed_ = "its topics or settings keep changing";
    TRY_ASSIGN(snapshot.topics, store_.list_topics());
    snapshot.files = std::move(files);
  }
  for (const TopicInfo& topic : snapshot.topics)
    for (const PartitionId partition : topic.partitions) {
      TRY(env_.go_on());
      auto done = observe(store_.place(topic, partition));
      if (done) continue;
      if (done.error().code != Errc::kNotFound && done.error().code != Errc::kDeleted) return done;
      changed_ = done.error().message();
    }
  return {};
}

Result<void> Observer::observe(const PartitionPlace& place) {
  const TimestampMs time = env_.clock.now();
  const auto known = snapshot.partitions.find(place.name());
  const bool is_known = known != snapshot.partitions.end();
  const auto folder = env_.fs.stat(place.dir);
  if (!folder) {
    if (!is_known && folder.error().code == Errc::kNotFound) return {};
    snapshot.partitions.erase(place.name());
    return fail(folder.error());
  }
  SourcePartition& before = snapshot.partitions[place.name()];
  SourcePartition now;
  if (before.settled_folder && same_stat(*before.settled_folder, *folder)) {
    if (before.segments.empty()) return {};
    const auto& [base, active] = *before.segments.rbegin();
    TRY_ASSIGN(const FileStat stat, env_.fs.stat(active.path));
    if (same_stat(stat, active.stat)) return {};
    now = before;
    now.segments[base] = {active.path, stat, stat.size};
  } else {
    TRY_ASSIGN(now, list_source_partition(env_.fs, place.dir));
    if (is_settled(*folder, time)) now.settled_folder = *folder;
    const auto same = [](const auto& a, const auto& b) {
      return a.second.path == b.second.path && same_stat(a.second.stat, b.second.stat);
    };
    if (is_known && now.files == before.files &&
        std::ranges::equal(now.segments, before.segments, same)) {
      before.settled_folder = now.settled_folder;
      return {};
    }
  }
  // What is read from here on counts only if the next pass finds the same files and sizes.
  changed_ = place.name() + " keeps changing, and its writer does not pause";
  TRY(find_end(place, *folder, now));
  TRY(keep_open(now, before));
  before = std::move(now);
  return {};
}

Result<void> Observer::find_end(const PartitionPlace& place, const FileStat& folder,
                                SourcePartition& now) {
  TRY_ASSIGN(const auto state, read_state(env_.fs, place.dir));
  now.plain = state && state->plain;
  if (state && place.ours && state->same_folder(folder)) now.recovery_point = state->recovery_point;
  if (!now.plain)
    now.stable_file = read_file(env_.fs, join_path(place.dir, kStableFile)).value_or("");
  if (now.segments.empty()) return {};
  auto& [base, active] = *now.segments.rbegin();
  TRY_ASSIGN(const std::string boot, env_.fs.boot_id());
  const bool rebooted = place.ours && may_end_at_damage(env_, place, state, boot, folder);
  TRY_ASSIGN(const WalkEnd end,
             rebooted
                 ? end_after_reboot(env_, place, base, state.value_or(PartitionState()), now.plain)
                 : end_of_segment(env_, place, base, now.recovery_point));
  now.end = end.next_offset;
  if (now.end >= now.recovery_point) active.bytes = end.size;
  return {};
}

Result<void> Observer::keep_open(SourcePartition& now, const SourcePartition& before) {
  std::int64_t spare = spare_files_;
  std::int64_t released = 0;
  for (const auto& [base, old] : before.segments) {
    const auto segment = now.segments.find(base);
    if (segment != now.segments.end() && segment->second.stat.same_file(old.stat)) {
      segment->second.file = old.file;
    } else if (old.file) {
      ++released;
    }
  }
  for (auto& [base, segment] : now.segments) {
    if (segment.file || spare <= 0) continue;
    TRY_ASSIGN(segment.file, segment.open(env_.fs));
    --spare;
  }
  spare_files_ = spare + released;
  return {};
}

}  // namespace

Result<std::shared_ptr<File>> SourceSegment::open(Fs& fs) const {
  if (file) return file;
  auto opened = fs.open(path, OpenMode::kRead, 0);
  if (!opened && opened.error().code != Errc::kNotFound) return fail(opened.error());
  if (opened) {
    TRY_ASSIGN(const FileStat now, (*opened)->stat());
    if (now.same_file(stat) && now.size >= bytes) return std::shared_ptr<File>(std::move(*opened));
  }
  return fail(Errc::kDeleted, fmt::format("'{}' was deleted before it was copied", path));
}

Result<SmallFiles> read_directory_files(const LogEnv& env) {
  SmallFiles out;
  TRY_ASSIGN(const auto entries, env.fs.list(env.root));
  for (const DirEntry& entry : entries)
    if (belongs_in_backup(entry.name)) {
      TRY_ASSIGN(out[entry.name], read_file(env.fs, join_path(env.root, entry.name)));
    }
  return out;
}

Result<Snapshot> take_snapshot(Store& source) {
  Observer observer(source);
  TRY(observer.pass());
  for (int attempt = 0; attempt < kPauseAttempts; ++attempt) {
    if (attempt > 0) (void)wait_for({}, kWritePauseMs);  // the writers catch up
    TRY_ASSIGN(bool still, observer.pass());
    if (still) return with_omitted_files(source.env(), std::move(observer.snapshot));
    for (const WritePause pause(source.env().fs, source.root()); !pause.expired();) {
      (void)wait_for({}, 1);
      TRY_ASSIGN(still, observer.pass());
      if (still) return with_omitted_files(source.env(), std::move(observer.snapshot));
    }
  }
  return fail(Errc::kConflict, fmt::format("cannot find a consistent state of '{}': {}",
                                           source.root(), observer.last_change()));
}

}  // namespace spool::backup
