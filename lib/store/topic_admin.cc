/// What changes the catalogue: creating, altering and deleting topics.

#include <algorithm>
#include <cerrno>
#include <functional>
#include <set>

#include <fmt/format.h>

#include "base/place_name.h"
#include "log/appender.h"
#include "log/checkpoint.h"
#include "log/cluster_member.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/reserve.h"
#include "log/deletion/trim.h"
#include "log/lookup.h"
#include "log/segment.h"
#include "store/commit_count.h"
#include "store/import_topics.h"
#include "store/internal_topics.h"
#include "store/job_files.h"
#include "store/log_dir.h"
#include "store/store.h"
#include "store/tier_file.h"

namespace spool {

namespace {

constexpr std::size_t kFolderNameMax = 255;
constexpr std::string_view kDeleteSuffix = "-delete";

std::string hex(const Uuid& id) {
  std::string out;
  for (const unsigned char byte : id.bytes())
    out += fmt::format("{:02x}", byte);
  return out;
}

/// As Kafka names the folder of a partition that is being deleted: the topic is cut so that the
/// name fits.
std::string delete_name(const std::string& topic, std::int32_t partition) {
  const std::string rest = fmt::format("-{}.{}{}", partition, hex(Uuid::random()), kDeleteSuffix);
  return topic.substr(0, kFolderNameMax - rest.size()) + rest;
}

std::string partition_dir(const LogEnv& env, const std::string& topic, std::int32_t partition) {
  return fmt::format("{}/{}-{}", env.root, topic, partition);
}

/// Whether the folder is there and this topic's. One without an id is too: its making was cut
/// short, or somebody put a .log there for this topic.
Result<bool> is_topics_folder(const LogEnv& env, const std::string& dir, const Uuid& id) {
  if (const auto there = env.fs.stat(dir); !there) {
    if (there.error().code == Errc::kNotFound) return false;
    return fail(there.error());
  }
  TRY_ASSIGN(const auto found, read_topic_id(env.fs, dir));
  return !found || *found == id;
}

/// Removes a folder and its files. The one that says whose it is goes last, so that what a kill
/// leaves is still known. Of a symbolic link the log behind it goes, and the link: whatever else is
/// there is somebody else's.
Result<void> remove_folder(Fs& fs, const std::string& dir, bool is_link) {
  TRY_ASSIGN(const auto entries, fs.list(dir));
  for (const DirEntry& e : entries)
    if (!e.is_dir && e.name != kMetadataFile && (!is_link || is_log_file(e.name)))
      TRY(unlink_if_there(fs, join_path(dir, e.name)));
  TRY(unlink_if_there(fs, join_path(dir, kMetadataFile)));
  return is_link ? fs.unlink(dir) : fs.remove_dir(dir);
}

/// Removes the folders on their way out whose topic is `wanted`, also those that somebody who died
/// has renamed. Their names begin with `prefix`.
Result<void> remove_renamed(const LogEnv& env, std::string_view prefix,
                            const std::function<bool(const Uuid&)>& wanted) {
  TRY_ASSIGN(const auto entries, env.fs.list(env.root));
  for (const DirEntry& e : entries) {
    if (!e.is_dir || !e.name.ends_with(kDeleteSuffix) || !e.name.starts_with(prefix)) continue;
    const std::string dir = join_path(env.root, e.name);
    TRY_ASSIGN(const auto id, read_topic_id(env.fs, dir));
    // Without an id only what has nothing in it.
    if (id ? !wanted(*id) : !env.fs.list(dir).value_or(std::vector<DirEntry>(1)).empty()) continue;
    auto gone = remove_folder(env.fs, dir, e.is_link);
    if (!gone && gone.error().code != Errc::kNotFound) return gone;  // else somebody was faster
  }
  return env.fs.sync_dir(env.root);
}

/// Where overlayfs has the folder from a lower layer it renames none. The file that says whose it
/// is goes first: without it readers and writers ask the catalogue, which has let go of the topic.
Result<void> remove_in_place(const LogEnv& env, const std::string& dir) {
  TRY(unlink_if_there(env.fs, join_path(dir, kMetadataFile)));
  return remove_folder(env.fs, dir, false);
}

/// Takes the folder of a partition out of the way, under its append byte; remove_renamed() does the
/// rest. Renamed, one without an id would be nobody's.
Result<void> put_away(const LogEnv& env, const std::string& topic, std::int32_t partition) {
  const std::string dir = partition_dir(env, topic, partition);
  TRY_ASSIGN(const auto id, read_topic_id(env.fs, dir));
  if (!id) return remove_in_place(env, dir);
  const auto gone = env.fs.rename(dir, join_path(env.root, delete_name(topic, partition)));
  return !gone && gone.error().sys_errno == EXDEV ? remove_in_place(env, dir) : gone;
}

/// Renames the topic's folders away, each under its append byte, and removes them. The bytes are
/// taken where there is no folder too: somebody may be about to make it.
Result<void> remove_topic_folders(const LogEnv& env, const LeavingTopic& topic) {
  bool any = false;
  for (std::int32_t p = 0; p < topic.partitions; ++p) {
    TRY_ASSIGN(const auto byte, env.locks.lock_append(topic.name, PartitionId(p)));
    const std::string dir = partition_dir(env, topic.name, p);
    TRY_ASSIGN(const bool mine, is_topics_folder(env, dir, topic.id));
    if (!mine) continue;
    TRY(put_away(env, topic.name, p));
    any = true;
  }
  if (any) TRY(env.fs.sync_dir(env.root));
  return remove_renamed(env, std::string_view(topic.name).substr(0, kFolderNameMax / 2),
                        [&](const Uuid& id) { return id == topic.id; });
}

/// Indexes are hints: on a full disk those of a topic that is deleted make room for the catalogue
/// without it.
Result<void> drop_indexes(const LogEnv& env, const LeavingTopic& topic) {
  for (std::int32_t p = 0; p < topic.partitions; ++p) {
    TRY_ASSIGN(const auto byte, env.locks.lock_append(topic.name, PartitionId(p)));
    const std::string dir = partition_dir(env, topic.name, p);
    TRY_ASSIGN(const bool mine, is_topics_folder(env, dir, topic.id));
    if (!mine) continue;
    TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, dir));
    for (const Offset base : files.segments)
      for (const char* suffix : {kIndexSuffix, kTimeIndexSuffix})
        TRY(unlink_if_there(env.fs, segment_path(dir, base, suffix)));
  }
  return {};
}

Result<void> write_making_room(const LogEnv& env, const Catalogue& catalogue,
                               const LeavingTopic& topic) {
  const auto write = [&]() -> Result<void> {
    TRY(note_tiered_deletion(env, topic));
    return write_catalogue(env.fs, env.root, catalogue, env.file_mode);
  };
  auto written = write();
  if (written || written.error().code != Errc::kNoSpace) return written;
  TRY(release_reserve(env));
  TRY(drop_indexes(env, topic));
  return write();
}

/// For a topic that is being deleted. Without a reserve, XFS may refuse even the empty segment that
/// keeps the log end. Then the last segment is truncated first, if that frees enough; meanwhile the
/// recovery point keeps the log end.
Result<void> empty_partition(const LogEnv& env, const PartitionPlace& place) {
  constexpr std::int64_t kEnoughBytes = std::int64_t{512} << 10;
  const auto trim = [&]() -> Result<void> {
    TRY_ASSIGN(const PartitionView view, view_partition(env, place));
    TRY(trim_partition(env, place, view.log_end, TrimBelowStart::kNothing));
    return {};
  };
  auto trimmed = trim();
  if (trimmed || trimmed.error().code != Errc::kNoSpace) return trimmed;
  {
    TRY_ASSIGN(const auto operation, env.locks.begin());
    TRY_ASSIGN(const auto byte, env.locks.lock_append(place.topic, place.partition));
    TRY(check_folder(env, place));
    TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
    if (files.segments.size() != 1) return trimmed;
    const std::string path = segment_path(place.dir, files.segments.front(), kLogSuffix);
    if (env.fs.stat(path).value_or(FileStat()).size < kEnoughBytes) return trimmed;
    TRY_ASSIGN(const auto log, env.fs.open(path, OpenMode::kReadWrite, 0));
    TRY(log->truncate(0));
  }
  return trim();
}

/// Errc::kConflict where a folder of others has the name of one of the partitions from `first` on.
Result<void> check_no_folder(const LogEnv& env, const std::string& topic,
                             const std::optional<Uuid>& id, std::int32_t first,
                             std::int32_t partitions) {
  for (std::int32_t p = first; p < partitions; ++p) {
    const std::string dir = partition_dir(env, topic, p);
    if (!env.fs.stat(dir)) continue;
    TRY_ASSIGN(const auto found, read_topic_id(env.fs, dir));
    if (!found || found != id)
      return fail(
          Errc::kConflict,
          fmt::format("'{}' already exists and does not belong to topic '{}': move it away first",
                      dir, topic));
  }
  return {};
}

Result<void> import_checkpoints(const LogEnv& env, const std::string& from,
                                const std::set<std::string>& topics) {
  const auto is_imported = [&](const CheckpointEntry& e) { return topics.contains(e.topic); };
  for (const char* name : kCheckpoints) {
    const std::string path = join_path(env.root, name);
    TRY_ASSIGN(const Checkpoint imported, read_checkpoint(env.fs, join_path(from, name)));
    TRY_ASSIGN(Checkpoint merged, read_checkpoint(env.fs, path));
    if (std::erase_if(merged.entries, is_imported) == 0 &&
        std::ranges::none_of(imported.entries, is_imported))
      continue;
    std::ranges::copy_if(imported.entries, std::back_inserter(merged.entries), is_imported);
    TRY(replace_file(env.fs, path, format_checkpoint(merged.entries), env.file_mode,
                     Durability::kNamed));
  }
  return {};
}

/// Removes the copies of resume files whose last target was this topic, and the commit counts of
/// their jobs. A copy that stays, as that of another user may, is in no backup.
void forget_jobs(const LogEnv& env, const Catalogue& catalogue, const std::string& topic) {
  const auto exists = [&](const auto& target) { return find_entry(catalogue, target.first).found; };
  std::set<std::int64_t> ended;
  (void)remove_job_files_if(env, [&](const JobFileName& name, const JobFile& file) {
    const bool was_last =
        file.targets.contains(topic) && std::ranges::none_of(file.targets, exists);
    if (was_last) ended.insert(name.job);
    return was_last;
  });
  // A job's mirror can have more targets than its offer.
  for (const std::int64_t job : ended)
    if (!env.fs.stat(JobFileName{job}.path(env)) && !env.fs.stat(JobFileName{job, true}.path(env)))
      (void)remove_commit_count(env, job);
}

Unexpected not_ours(const std::string& name, const char* what) {
  return fail(Errc::kConflict,
              fmt::format("topic '{}' cannot be {}: its partition directories came from elsewhere "
                          "and are not in the catalogue of this directory",
                          name, what));
}

}  // namespace

Result<void> Store::refuse_brokers_topics(const std::string& name, const char* what) {
  if (!has_metadata_log(env_.fs, env_.root)) return {};
  return fail(Errc::kConflict,
              fmt::format("topic '{}' cannot be {} here: the topics of '{}' belong to the Kafka "
                          "broker that wrote it",
                          name, what, env_.root));
}

/// Tries to remove what deleted topics left behind; those for which it works are struck from the
/// list. Why something of `name` is still there; of the others it was said when they were deleted.
std::optional<Error> Store::finish_leaving(Catalogue& catalogue, const std::string& name) {
  std::optional<Error> problem;
  const auto done = [&](const LeavingTopic& topic) {
    auto gone = remove_topic_folders(env_, topic);
    const bool again = find_entry(catalogue, topic.name).found;
    if (!again) forget_jobs(env_, catalogue, topic.name);
    if (gone && !again) gone = forget_topic(env_, topic.name);
    if (gone && !again && on_deleted_) gone = on_deleted_(*this, topic.name);
    if (!gone && !problem && topic.name == name) problem = gone.error();
    return gone.has_value();
  };
  catalogue.leaving.erase(std::remove_if(catalogue.leaving.begin(), catalogue.leaving.end(), done),
                          catalogue.leaving.end());
  return problem;
}

Result<void> Store::may_create(const std::string& name) {
  TRY(check_topic_name(name));
  TRY(refuse_brokers_topics(name, "made"));
  TRY_ASSIGN(const auto catalogue, current_catalogue(env_));
  TRY(check_new_name(name, *catalogue));
  return check_no_folder(env_, name, std::nullopt, 0, 1);
}

Result<TopicInfo> Store::create_topic(const std::string& name, std::int32_t partitions,
                                      const TopicConfig& config) {
  TRY(config.validate());
  TRY(check_tier_change(env_, {}, config));
  return adopt_topic(name, Uuid::random(), partitions, config);
}

Result<TopicInfo> Store::adopt_topic(const std::string& name, const Uuid& id,
                                     std::int32_t partitions, const TopicConfig& config) {
  TRY(check_topic_name(name));
  if (partitions < 1 || partitions > kPartitionsMax)
    return fail(Errc::kUsage, fmt::format("a topic must have 1 to {} partitions, not {}",
                                          kPartitionsMax, partitions));
  TRY(config.validate());
  // Before anything is locked: that alone takes a broker's mark of a clean stop away.
  TRY(refuse_brokers_topics(name, "made"));
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(const auto before, current_catalogue(env_));
  Catalogue catalogue = *before;
  const auto problem = finish_leaving(catalogue, name);
  // A node whose catalogue was lost takes back the folders that have this id.
  const auto is_new = check_new_name(name, catalogue);
  if (!is_new && (is_new.error().code != Errc::kExists || !is_cluster_node(env_) ||
                  find_entry(catalogue, name).found))
    return fail(is_new.error());
  // What is left of an earlier topic of this name must not become part of the new one.
  if (problem) return fail(*problem);
  TRY(check_no_folder(env_, name, id, 0, partitions));
  if (!is_new) env_.note_rebuilt(join_path(env_.root, "spool.topics"));
  CatalogueEntry entry;
  entry.name = name;
  entry.id = id;
  entry.partitions = partitions;
  entry.created = env_.clock.now();
  entry.config = config;
  entry.dense = !config.compacts();
  const auto at = static_cast<std::ptrdiff_t>(find_entry(catalogue, name).at);
  catalogue.topics.insert(catalogue.topics.begin() + at, entry);
  TRY(write_catalogue(env_.fs, env_.root, catalogue, env_.file_mode));
  remember_catalogue(env_, std::move(catalogue));
  fill_reserve(env_);
  return topic_info(entry);
}

Result<void> import_topics(Store& store, const std::string& from,
                           const std::vector<ImportedTopic>& topics,
                           const std::function<Result<void>()>& before_commit) {
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
  TRY_ASSIGN(Catalogue catalogue, read_catalogue(env.fs, env.root));
  std::set<std::string> names;
  for (const auto& [entry, ours] : topics) {
    // Another restore may have been first, so these folders may be those of a live topic.
    for (const LeavingTopic& earlier : catalogue.leaving)
      if (earlier.name == entry.name && !find_entry(catalogue, entry.name).found)
        TRY(remove_topic_folders(env, earlier));
    TRY(store.may_create(entry.name));
    TRY(check_no_folder(env, entry.name, std::nullopt, 0, entry.partitions));
    names.insert(entry.name);
  }
  const auto is_imported = [&](const LeavingTopic& topic) { return names.contains(topic.name); };
  std::erase_if(catalogue.leaving, is_imported);
  for (const auto& [entry, ours] : topics)
    catalogue.leaving.push_back({entry.name, entry.id, entry.partitions});
  TRY(write_catalogue(env.fs, env.root, catalogue, env.file_mode));

  for (const auto& [entry, ours] : topics) {
    for (std::int32_t p = 0; p < entry.partitions; ++p) {
      auto moved = env.fs.rename(fmt::format("{}/{}-{}", from, entry.name, p),
                                 partition_dir(env, entry.name, p));
      // An empty partition may have no folder.
      if (!moved && moved.error().code != Errc::kNotFound) return moved;
    }
    if (ours) catalogue.topics.push_back(entry);
  }
  TRY(env.fs.sync_dir(from));
  TRY(env.fs.sync_dir(env.root));
  TRY(import_checkpoints(env, from, names));
  TRY(before_commit());

  std::erase_if(catalogue.leaving, is_imported);
  std::ranges::sort(catalogue.topics, {}, &CatalogueEntry::name);
  TRY(write_catalogue(env.fs, env.root, catalogue, env.file_mode));
  remember_catalogue(env, std::move(catalogue));
  fill_reserve(env);
  return {};
}

Result<void> Store::check_growth(const CatalogueEntry& entry, std::int32_t partitions) {
  if (partitions < entry.partitions || partitions > kPartitionsMax)
    return fail(Errc::kUsage,
                fmt::format("topic '{}' has {} partitions; the count can only increase, up to {}, "
                            "so it cannot be set to {}",
                            entry.name, entry.partitions, kPartitionsMax, partitions));
  return check_no_folder(env_, entry.name, entry.id, entry.partitions, partitions);
}

Result<TopicInfo> Store::alter_topic(const std::string& name, const TopicChange& change,
                                     bool dry_run) {
  TRY(check_topic_name(name));
  TRY(refuse_brokers_topics(name, "altered"));
  DirLocks::Operation operation;
  DirLocks::ByteLock byte;
  if (!dry_run) {
    TRY_ASSIGN(operation, env_.locks.begin());
    TRY_ASSIGN(byte, env_.locks.lock_byte("topics"));
  }
  TRY_ASSIGN(Catalogue catalogue, read_catalogue(env_.fs, env_.root));
  const auto place = find_entry(catalogue, name);
  if (!place.found) {
    TRY_ASSIGN(const auto foreign, foreign_topics(&name, catalogue));
    if (!foreign.empty()) return not_ours(name, "altered");
    return fail(PlaceName::of_directory(env_.root).lacks("topic", name));
  }
  CatalogueEntry& entry = catalogue.topics[place.at];
  const CatalogueEntry before = entry;
  for (const std::string& config : change.erase)
    if (!entry.config.erase(config) && find_topic_config(config) == nullptr &&
        !fixed_topic_config(config))
      return fail(Errc::kUsage, fmt::format("'{}' is not a topic config", config));
  for (const auto& [config, value] : change.set)
    TRY(entry.config.set(config, value));
  TRY(entry.config.validate());
  // A cluster checks a change with a dry run, and its nodes may apply several changes as one.
  if (dry_run || !is_cluster_node(env_)) TRY(check_tier_change(env_, before.config, entry.config));
  if (change.partitions) {
    TRY(check_not_state(name));  // where something of a group or a transaction is depends on it
    TRY(check_growth(entry, *change.partitions));
    entry.partitions = *change.partitions;
  }
  if (entry.config.compacts()) entry.dense = false;  // for ever: gaps stay
  const TopicInfo after = topic_info(entry);
  const bool same = entry.config == before.config && entry.partitions == before.partitions &&
                    entry.dense == before.dense;
  if (dry_run || same) return after;
  TRY(using_reserve(
      env_, [&] { return write_catalogue(env_.fs, env_.root, catalogue, env_.file_mode); }));
  fill_reserve(env_);
  return after;
}

Result<void> Store::may_delete(const TopicInfo& topic) {
  TRY(refuse_brokers_topics(topic.name, "deleted"));
  if (!topic.ours) return not_ours(topic.name, "removed");
  return {};
}

/// On a full disk the topic's records make room where its indexes do not. Should this be cut short,
/// it is there without them, and goes on at the offsets where it was.
Result<void> Store::delete_topic(const TopicInfo& topic) {
  TRY_ASSIGN(bool gone, try_delete(topic));
  if (gone) return {};
  bool emptied = true;
  for (const PartitionId p : topic.partitions)
    if (!empty_partition(env_, place(topic, p))) emptied = false;
  TRY_ASSIGN(gone, try_delete(topic));
  if (gone) return {};
  const char* outcome = emptied ? "was emptied but could not be deleted"
                                : "could not be deleted, though some of its records may be gone";
  return fail(system_error(ENOSPC, fmt::format("topic '{}' {}", topic.name, outcome))
                  .with_hint("free 1 MiB on its file system and run the same command again"));
}

/// False when there is no room for the catalogue without it.
Result<bool> Store::try_delete(const TopicInfo& topic) {
  TRY(may_delete(topic));
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(Catalogue catalogue, read_catalogue(env_.fs, env_.root));
  const auto place = find_entry(catalogue, topic.name);
  if (!place.found || catalogue.topics[place.at].id != topic.id)
    return fail(Errc::kDeleted,
                fmt::format("topic '{}' was deleted by another process", topic.name));
  const CatalogueEntry& entry = catalogue.topics[place.at];
  const LeavingTopic leaving{entry.name, entry.id, entry.partitions};
  catalogue.leaving.push_back(leaving);
  catalogue.topics.erase(catalogue.topics.begin() + static_cast<std::ptrdiff_t>(place.at));
  auto written = write_making_room(env_, catalogue, leaving);
  if (!written && written.error().code == Errc::kNoSpace) return false;
  TRY(written);
  // From here on the topic is gone, whatever happens.
  const auto problem = finish_leaving(catalogue, topic.name);
  written = write_catalogue(env_.fs, env_.root, catalogue, env_.file_mode);
  fill_reserve(env_);
  if (problem)
    return fail(Error{problem->code, problem->sys_errno,
                      fmt::format("topic '{}' is deleted, but some of its files remain until a "
                                  "topic is next created, altered or deleted: {}",
                                  topic.name, with_hints(problem->context, problem->hints))});
  // A line that says what is done already: the next change of the catalogue drops it.
  if (!written && written.error().code != Errc::kNoSpace) return fail(written.error());
  return true;
}

Result<bool> Store::drop_partition(const TopicInfo& topic, PartitionId partition) {
  const std::string dir = partition_dir(env_, topic.name, partition.value());
  if (const auto there = env_.fs.stat(dir); !there && there.error().code == Errc::kNotFound)
    return false;
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(const auto byte, env_.locks.lock_append(topic.name, partition));
  TRY_ASSIGN(const bool mine, is_topics_folder(env_, dir, *topic.id));
  if (!mine) return false;
  // First, so that a later log of the partition never inherits them.
  for (const char* name : kCheckpoints)
    TRY(set_checkpoint(env_, name, topic.name, partition, std::nullopt));
  TRY(put_away(env_, topic.name, partition.value()));
  TRY(env_.fs.sync_dir(env_.root));
  return true;
}

Result<std::string> Store::set_aside(const TopicInfo& topic) {
  const std::string orphans = join_path(env_.root, "spool.orphans");
  std::string target = join_path(orphans, hex(*topic.id));
  const auto is_taken = [&](PartitionId p) {
    const std::string dir = partition_dir(env_, topic.name, p.value());
    return env_.fs.stat(dir) && env_.fs.stat(target + dir.substr(env_.root.size()));
  };
  while (std::ranges::any_of(topic.partitions, is_taken))
    target += '_';
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
  for (const PartitionId p : topic.partitions) {
    TRY_ASSIGN(const auto byte, env_.locks.lock_append(topic.name, p));
    const std::string dir = partition_dir(env_, topic.name, p.value());
    TRY_ASSIGN(const bool mine, is_topics_folder(env_, dir, *topic.id));
    if (!mine) continue;
    for (const char* name : kCheckpoints)
      TRY(set_checkpoint(env_, name, topic.name, p, std::nullopt));
    for (const std::string& folder : {orphans, target})
      if (!env_.fs.stat(folder)) TRY(env_.fs.make_dir(folder, env_.dir_mode));
    TRY(env_.fs.rename(dir, target + dir.substr(env_.root.size())));
  }
  if (!env_.fs.stat(target)) return std::string();
  for (const std::string& folder : {target, orphans, env_.root})
    TRY(env_.fs.sync_dir(folder));
  return target;
}

Result<void> Store::remove_dropped() {
  TRY_ASSIGN(const Catalogue catalogue, read_catalogue(env_.fs, env_.root));
  std::set<Uuid> ours;
  for (const CatalogueEntry& e : catalogue.topics)
    ours.insert(e.id);
  return remove_renamed(env_, "", [&](const Uuid& id) { return ours.contains(id); });
}

}  // namespace spool
