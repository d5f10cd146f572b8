#include "engine/backup/manifest.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/text_file.h"
#include "engine/backup/group_histories.h"
#include "engine/backup/snapshot.h"
#include "io/atomic_file.h"
#include "io/versioned_file.h"
#include "log/check/file_kinds.h"
#include "log/checkpoint.h"
#include "log/segment.h"
#include "log/walk.h"
#include "store/job_files.h"
#include "store/log_dir.h"

namespace spool::backup {
namespace {

using KindName = std::pair<SavedSegment::Kind, std::string_view>;
constexpr auto kKindNames = std::to_array<KindName>({{SavedSegment::Kind::kCopied, "copied"},
                                                     {SavedSegment::Kind::kDamaged, "damaged"},
                                                     {SavedSegment::Kind::kAdded, "added"}});

template <class Id>
bool take_id(std::string_view& line, Id& out) {
  std::int64_t value = 0;
  const bool good = number(take_field(line), value);
  out = Id(value);
  return good;
}

/// `partition` is that of the last such line.
bool parse_manifest_line(std::string_view line, Manifest& out, SavedPartition*& partition) {
  const std::string_view word = take_field(line);
  if (word == "source") {
    out.source = line;
    return true;
  }
  if (word == "taken") return take_id(line, out.taken) && line.empty();
  if (word == "kept") {
    const std::string topic(take_field(line));
    return take_id(line, out.kept[topic]) && line.empty();
  }
  if (word == "default") {
    const std::string name(take_field(line));
    return out.broker_defaults.emplace(name, line).second;
  }
  if (std::uint32_t crc = 0; word == "omitted")
    return number(line, crc) && out.omitted.insert(crc).second;
  if (word == "file") {
    const std::string name(take_field(line));
    return number(line, out.files[name]);
  }
  if (word == "partition") {
    const std::string name(take_field(line));
    partition = &out.partitions[name];
    return is_partition_folder(name) && take_id(line, partition->end) &&
           number(line, partition->files_crc);
  }
  const auto* const kind = std::ranges::find(kKindNames, word, &KindName::second);
  Offset base;
  if (kind == kKindNames.end() || partition == nullptr || !take_id(line, base)) return false;
  SavedSegment& segment = partition->segments[base] = {kind->first};
  return number(take_field(line), segment.bytes) && take_id(line, segment.modified) &&
         take_id(line, segment.end) && number(take_field(line), segment.last_position) &&
         number(take_field(line), segment.source_inode) &&
         (line.empty() || (take_id(line, segment.stable) && number(line, segment.txn_index_bytes)));
}

Unexpected written_since(const LogEnv& env, const std::string& name) {
  return fail(
      Errc::kConflict,
      fmt::format("'{}' was written to since the last backup: '{}' has changed", env.root, name),
      {"back up into an empty directory"});
}

Result<WalkEnd> walk_saved_segment(const LogEnv& env, const std::string& path, Offset base) {
  TRY_ASSIGN(std::shared_ptr<File> file, env.fs.open(path, OpenMode::kRead, 0));
  BatchReader reader(std::move(file), 0, std::size_t{1} << 18);
  const auto go_on = [&](std::int64_t, const BatchView&) { return env.go_on(); };
  return walk_segment(reader, base, base, {}, go_on, {});
}

Result<void> check_partition(const LogEnv& env, const std::string& name, SavedPartition& saved) {
  auto entries = env.fs.list(join_path(env.root, name));
  if (!entries && entries.error().code != Errc::kNotFound) return fail(entries.error());
  for (auto& [base, segment] : saved.segments)
    segment.missing = true;
  if (!entries) return {};
  for (const DirEntry& entry : *entries) {
    const std::string file = join_path(name, entry.name);
    if (!is_log_file(entry.name)) return written_since(env, file);
    const auto base = segment_base(entry.name, kLogSuffix);
    if (!base) continue;
    const std::string path = join_path(env.root, file);
    TRY_ASSIGN(const FileStat stat, env.fs.stat(path));
    if (stat.size == 0) continue;
    const auto listed = saved.segments.find(*base);
    if (listed == saved.segments.end() || listed->second.bytes != stat.size)
      return written_since(env, file);
    SavedSegment& segment = listed->second;
    if (segment.modified != stat.modified && segment.kind == SavedSegment::Kind::kCopied) {
      TRY_ASSIGN(const WalkEnd walked, walk_saved_segment(env, path, *base));
      if (walked.bytes_left) continue;
      if (walked.next_offset != segment.end) return written_since(env, file);
    }
    segment.missing = false;
    segment.modified = stat.modified;
  }
  return {};
}

/// A broker writes these even if its clients only read.
bool is_written_by_idle_broker(std::string_view name) {
  return name == "spool.cluster-id" || name == kCleanerCheckpoint;
}

Result<void> check_small_files(const LogEnv& env, Manifest& manifest) {
  TRY_ASSIGN(const SmallFiles files, read_directory_files(env));
  for (const auto& [name, crc] : manifest.files) {
    const bool found = is_group_history(name) ? env.fs.stat(join_path(env.root, name)).has_value()
                                              : files.contains(name);
    if (!found && !is_job_file(name) && name != "spool.cluster-id") manifest.missing.insert(name);
  }
  for (const auto& [name, text] : files) {
    if (is_written_by_idle_broker(name)) continue;
    const auto listed = manifest.files.find(name);
    if (listed == manifest.files.end() || listed->second != crc32c(as_bytes(text)))
      return written_since(env, name);
  }
  return {};
}

}  // namespace

std::string format_manifest(const Manifest& manifest) {
  std::string text =
      fmt::format("spool backup 2\nsource {}\ntaken {}\n", manifest.source, manifest.taken.value());
  for (const auto& [topic, time] : manifest.kept)
    text += fmt::format("kept {} {}\n", topic, time.value());
  for (const auto& [name, value] : manifest.broker_defaults)
    text += fmt::format("default {} {}\n", name, value);
  for (const std::uint32_t crc : manifest.omitted)
    text += fmt::format("omitted {}\n", crc);
  for (const auto& [name, crc] : manifest.files)
    text += fmt::format("file {} {}\n", name, crc);
  for (const auto& [name, partition] : manifest.partitions) {
    text += fmt::format("partition {} {} {}\n", name, partition.end.value(), partition.files_crc);
    for (const auto& [base, s] : partition.segments)
      text += fmt::format("{} {} {} {} {} {} {} {} {}\n",
                          std::ranges::find(kKindNames, s.kind, &KindName::first)->second,
                          base.value(), s.bytes, s.modified.value(), s.end.value(), s.last_position,
                          s.source_inode, s.stable.value(), s.txn_index_bytes);
  }
  return with_checksum(std::move(text));
}

Result<std::optional<Manifest>> read_manifest(const LogEnv& env) {
  const std::string path = join_path(env.root, kManifestFile);
  const auto text = read_file(env.fs, path);
  if (!text && text.error().code == Errc::kNotFound) return std::nullopt;
  if (!text) return fail(text.error());
  TRY_ASSIGN(std::string_view body, versioned_body(*text, "backup", 2, path));
  TRY_ASSIGN(const FileStat stat, env.fs.stat(path));
  Manifest out;
  out.taken = stat.modified;  // version 1 has no such line
  SavedPartition* partition = nullptr;
  for (int line = 2; !body.empty(); ++line)
    if (!parse_manifest_line(next_line(body), out, partition))
      return fail(Errc::kCorrupt, fmt::format("'{}' is malformed in line {}", path, line));
  return std::optional(std::move(out));
}

bool is_unmanaged(std::string_view name) {
  // NFS keeps a replaced file as .nfsNUMBER while it is open.
  return name == ".lock" || name == "lost+found" || name.starts_with(".nfs") ||
         has_backup_rule(FileKind::Scope::kDirectory, name, FileKind::Backup::kUnmanaged);
}

bool is_disposable(std::string_view name) {
  return is_written_by_idle_broker(name) ||
         has_backup_rule(FileKind::Scope::kDirectory, name, FileKind::Backup::kSkipped);
}

Result<void> check_untouched(const LogEnv& env, std::optional<Manifest>& manifest) {
  TRY_ASSIGN(const auto entries, env.fs.list(env.root));
  for (const DirEntry& entry : entries) {
    if (is_unmanaged(entry.name)) continue;
    if (!manifest)
      return fail(Errc::kConflict,
                  fmt::format("'{}' is not a backup, and it is not empty: it has '{}'", env.root,
                              entry.name),
                  {"back up into an empty directory"});
    if (manifest->partitions.contains(entry.name) || manifest->files.contains(entry.name) ||
        is_disposable(entry.name))
      continue;
    if (!entry.is_dir || !is_partition_folder(entry.name)) return written_since(env, entry.name);
    SavedPartition empty;
    TRY(check_partition(env, entry.name, empty));
  }
  if (!manifest) return {};
  for (auto& [name, partition] : manifest->partitions) {
    TRY(check_partition(env, name, partition));
    for (const auto& [base, segment] : partition.segments)
      if (segment.missing) manifest->missing.insert(segment_path(name, base, kLogSuffix));
  }
  return check_small_files(env, *manifest);
}

}  // namespace spool::backup
