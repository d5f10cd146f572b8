#include "engine/backup/opened_backup.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/long_wait.h"
#include "log/appender.h"
#include "log/check/file_kinds.h"
#include "log/checkpoint.h"
#include "log/epochs.h"
#include "log/lookup.h"

namespace spool::backup {
namespace {

/// A shared lock needs no write access. Null if the backup has no lock file.
Result<std::unique_ptr<File>> exclude_backup_runs(Fs& fs, const std::string& dir) {
  auto file = fs.open(join_path(dir, kLocksFile), OpenMode::kRead, 0);
  if (!file) return std::unique_ptr<File>();
  const LongWait waiting(fmt::format("the backup into '{}' to end", dir));
  TRY((*file)->lock(LockKind::kShared, DirLocks::byte_of("backup"), 1));
  return file;
}

/// Such a file is in the manifest, but not in Snapshot::files.
bool is_copied_separately(std::string_view name) {
  return has_backup_rule(FileKind::Scope::kDirectory, name, FileKind::Backup::kSeparate);
}

}  // namespace

Result<OpenedBackup> OpenedBackup::open(const Store::Options& options, const std::string& dir) {
  OpenedBackup out;
  TRY_ASSIGN(out.lock, exclude_backup_runs(options.fs, dir));
  TRY_ASSIGN(out.store, Store::open(options, dir));
  const std::string other_way =
      "'spool replay --verbatim --to-dir' copies topics from any log directory";
  TRY_ASSIGN(auto manifest, read_manifest(out.store->env()).map_error([&](const Error& error) {
    return error.code == Errc::kCorrupt ? error.with_hint(other_way) : error;
  }));
  if (!manifest)
    return fail(Errc::kNotFound,
                fmt::format("'{}' is not a backup: it has no {}", dir, kManifestFile),
                {other_way, "a store is named by its URL: s3://BUCKET or file:///PATH"});
  out.manifest = std::move(*manifest);
  TRY_ASSIGN(out.snapshot, take_snapshot(*out.store));
  TRY(out.check_file(kCatalogueFile));
  return out;
}

std::optional<std::string> OpenedBackup::changed_entry() const {
  for (const auto& [name, crc] : manifest.files)
    if (name != kCleanerCheckpoint && !is_copied_separately(name) &&
        (!snapshot.files.contains(name) || crc32c(as_bytes(snapshot.files.at(name))) != crc))
      return name;
  if (snapshot.files.contains(kLogStartCheckpoint) && !manifest.files.contains(kLogStartCheckpoint))
    return kLogStartCheckpoint;
  for (const auto& [name, partition] : snapshot.partitions) {
    const auto saved = manifest.partitions.find(name);
    for (const auto& [base, segment] : partition.segments) {
      const bool listed =
          saved != manifest.partitions.end() && saved->second.segments.contains(base);
      if (segment.bytes > (listed ? saved->second.segments.at(base).bytes : 0)) return name;
    }
  }
  return std::nullopt;
}

bool OpenedBackup::was_used() const {
  for (const auto& [name, text] : snapshot.files)
    if (!manifest.files.contains(name) || manifest.files.at(name) != crc32c(as_bytes(text)))
      return true;
  return std::ranges::any_of(snapshot.partitions, [&](const auto& entry) {
    const auto& [name, found] = entry;
    const auto saved = manifest.partitions.find(name);
    if (saved == manifest.partitions.end() || found.end <= saved->second.end) return false;
    const auto& [base, last] = *found.segments.rbegin();
    return !saved->second.segments.contains(base) ||
           last.bytes > saved->second.segments.at(base).bytes;
  });
}

Result<void> OpenedBackup::check_complete(const TopicInfo& topic) const {
  const auto bad = [](const std::string& path, const char* what) {
    return fail(Errc::kCorrupt, fmt::format("'{}' is {}", path, what));
  };
  for (const PartitionId partition : topic.partitions) {
    const PartitionPlace place = store->place(topic, partition);
    const auto saved = manifest.partitions.find(place.name());
    if (saved == manifest.partitions.end()) continue;
    if (!snapshot.partitions.contains(place.name())) return bad(place.dir, "missing");
    const SourcePartition& found = snapshot.partitions.at(place.name());
    for (const auto& [base, segment] : saved->second.segments) {
      const std::string path = segment_path(place.dir, base, kLogSuffix);
      if (!found.segments.contains(base)) return bad(path, "missing");
      if (segment.kind == SavedSegment::Kind::kDamaged ||
          found.segments.at(base).bytes < segment.bytes)
        return bad(path, "damaged");
    }
    if (found.end < saved->second.end) return bad(place.dir, "incomplete");
    TRY_ASSIGN(const auto id, read_topic_id(store->env().fs, place.dir));
    if (found.files.contains(kMetadataFile) && id != topic.id)
      return bad(join_path(place.dir, kMetadataFile), "damaged");
    if (found.files.contains(kEpochFile))
      TRY(parse_epochs(found.files.at(kEpochFile), join_path(place.dir, kEpochFile)));
    TRY(view_partition(store->env(), place));
  }
  return {};
}

Result<void> OpenedBackup::check_file(const std::string& name) const {
  const std::string path = join_path(store->root(), name);
  if (snapshot.files.contains(name)) {
    TRY(without_checksum(snapshot.files.at(name), path));
  } else if (manifest.files.contains(name)) {
    return fail(Errc::kCorrupt, fmt::format("'{}' is missing", path));
  }
  return {};
}

Offset OpenedBackup::source_end(const PartitionPlace& place) const {
  const auto saved = manifest.partitions.find(place.name());
  return saved == manifest.partitions.end() ? Offset(0) : saved->second.end;
}

Result<void> check_if_backup(const Store::Options& options, const std::string& dir,
                             const std::vector<TopicInfo>& topics) {
  if (!options.fs.stat(join_path(dir, kManifestFile))) return {};
  const auto backup = OpenedBackup::open(options, dir);
  if (!backup && backup.error().code == Errc::kCorrupt) return fail(backup.error());
  if (!backup || backup->was_used()) return {};
  for (const auto& [name, crc] : backup->manifest.files)
    if (!is_copied_separately(name) && !backup->snapshot.files.contains(name))
      TRY(backup->check_file(name));
  for (const TopicInfo& listed : topics)
    if (const auto topic = backup->store->find_topic(listed.name))
      TRY(backup->check_complete(*topic));
  return {};
}

}  // namespace spool::backup
