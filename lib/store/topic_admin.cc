/// What changes the catalogue: creating, altering and deleting topics.

#include <algorithm>
#include <cerrno>
#include <functional>
#include <map>
#include <set>
#include <utility>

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

/// Returns the folders that are on their way out, by name. Somebody who died may have renamed them.
Result<std::vector<DirEntry>> renamed_folders(const LogEnv& env) {
  TRY_ASSIGN(auto entries, env.fs.list(env.root));
  std::erase_if(entries,
                [](const DirEntry& e) { return !e.is_dir || !e.name.ends_with(kDeleteSuffix); });
  std::ranges::sort(entries, {}, &DirEntry::name);
  return entries;
}

/// Removes those of the renamed folders whose names begin with `prefix`, and whose topic is
/// `wanted`. The caller syncs the directory.
Result<void> remove_renamed(const LogEnv& env, const std::vector<DirEntry>& renamed,
                            const std::string& prefix,
                            const std::function<bool(const Uuid&)>& wanted) {
  for (auto e = std::ranges::lower_bound(renamed, prefix, {}, &DirEntry::name);
       e != renamed.end() && e->name.starts_with(prefix); ++e) {
    const std::string dir = join_path(env.root, e->name);
    TRY_ASSIGN(const auto id, read_topic_id(env.fs, dir));
    // Without an id only what has nothing in it.
    if (id ? !wanted(*id) : !env.fs.list(dir).value_or(std::vector<DirEntry>(1)).empty()) continue;
    auto gone = remove_folder(env.fs, dir, e->is_link);
    if (!gone && gone.error().code != Errc::kNotFound) return gone;  // else somebody was faster
  }
  return {};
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

/// Renames the topic's folders away, each under its append byte. The bytes are taken where there is
/// no folder too: somebody may be about to make it.
Result<void> put_topic_away(const LogEnv& env, const LeavingTopic& topic) {
  for (std::int32_t p = 0; p < topic.partitions; ++p) {
    TRY_ASSIGN(const auto byte, env.locks.lock_append(topic.name, PartitionId(p)));
    TRY_ASSIGN(const bool mine, is_topics_folder(env, partition_dir(env, topic.name, p), topic.id));
    if (mine) TRY(put_away(env, topic.name, p));
  }
  return {};
}

/// Gives a failure to each outcome that has none of its own.
void share_failure(std::vector<Result<void>>& outcomes, const Result<void>& shared) {
  for (Result<void>& outcome : outcomes)
    if (outcome) outcome = shared;
}

/// Removes the folders of the topics, durably, and returns the outcome for each.
std::vector<Result<void>> remove_topic_folders(const LogEnv& env,
                                               std::span<const LeavingTopic> topics) {
  std::vector<Result<void>> out;
  for (const LeavingTopic& topic : topics)
    out.push_back(put_topic_away(env, topic));
  const auto remove_all = [&]() -> Result<void> {
    TRY_ASSIGN(const auto renamed, renamed_folders(env));
    if (!renamed.empty()) TRY(env.fs.sync_dir(env.root));
    for (std::size_t i = 0; i < topics.size(); ++i)
      if (out[i])
        out[i] = remove_renamed(env, renamed, (topics[i].name + '-').substr(0, kFolderNameMax / 2),
                                [&](const Uuid& id) { return id == topics[i].id; });
    return env.fs.sync_dir(env.root);
  };
  share_failure(out, remove_all());
  return out;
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
                               std::span<const LeavingTopic> topics) {
  const auto write = [&]() -> Result<void> {
    for (const LeavingTopic& topic : topics)
      TRY(note_tiered_deletion(env, topic));
    return write_catalogue(env.fs, env.root, catalogue, env.file_mode);
  };
  auto written = write();
  if (written || written.error().code != Errc::kNoSpace) return written;
  TRY(release_reserve(env));
  for (const LeavingTopic& topic : topics)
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

/// Removes the copies of resume files whose last target was among these topics, and the commit
/// counts of their jobs. A copy that stays, as that of another user may, is in no backup.
void forget_jobs(const LogEnv& env, const Catalogue& catalogue,
                 const std::set<std::string>& topics) {
  const auto is_deleted = [&](const auto& target) { return topics.contains(target.first); };
  const auto exists = [&](const auto& target) { return find_entry(catalogue, target.first).found; };
  std::set<std::int64_t> ended;
  (void)remove_job_files_if(env, [&](const JobFileName& name, const JobFile& file) {
    const bool was_last =
        std::ranges::any_of(file.targets, is_deleted) && std::ranges::none_of(file.targets, exists);
    if (was_last) ended.insert(name.job);
    return was_last;
  });
  // A job's mirror can have more targets than its offer.
  for (const std::int64_t job : ended)
    if (!env.fs.stat(JobFileName{job}.path(env)) && !env.fs.stat(JobFileName{job, true}.path(env)))
      (void)remove_commit_count(env, job);
}

CatalogueEntry new_entry(const LogEnv& env, const std::string& name, const Uuid& id,
                         std::int32_t partitions, const TopicConfig& config) {
  return {name, id, partitions, env.clock.now(), !config.compacts(), config};
}

template <class T>
Result<T> only_outcome(Store::Outcomes<T> outcomes) {
  TRY(outcomes);
  return std::move(outcomes->front());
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
/// list. Returns, by name, why something of the others is still there.
std::map<std::string, Error> Store::finish_leaving(Catalogue& catalogue) {
  if (catalogue.leaving.empty()) return {};
  const std::vector<LeavingTopic> leaving = std::exchange(catalogue.leaving, {});
  std::vector<Result<void>> outcomes = remove_topic_folders(env_, leaving);
  std::set<std::string> unused;  // the names that no later topic has
  std::set<std::string> gone;    // of those, the ones without folders
  for (std::size_t i = 0; i < leaving.size(); ++i) {
    if (find_entry(catalogue, leaving[i].name).found) continue;
    unused.insert(leaving[i].name);
    if (outcomes[i]) gone.insert(leaving[i].name);
  }
  if (!unused.empty()) forget_jobs(env_, catalogue, unused);
  auto forgotten = gone.empty() ? Result<void>() : forget_topics(env_, gone);
  if (forgotten && !gone.empty() && on_deleted_) forgotten = on_deleted_(*this, gone);
  std::map<std::string, Error> problems;
  for (std::size_t i = 0; i < leaving.size(); ++i) {
    if (outcomes[i] && gone.contains(leaving[i].name)) outcomes[i] = forgotten;
    if (outcomes[i]) continue;
    problems.emplace(leaving[i].name, outcomes[i].error());
    catalogue.leaving.push_back(leaving[i]);
  }
  return problems;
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
  return only_outcome(create_topics({&name, 1}, partitions, config));
}

Store::Outcomes<TopicInfo> Store::create_topics(std::span<const std::string> names,
                                                std::int32_t partitions,
                                                const TopicConfig& config) {
  TRY(config.validate());
  TRY(check_tier_change(env_, {}, config));
  std::vector<CatalogueEntry> entries;
  for (const std::string& name : names)
    entries.push_back(new_entry(env_, name, Uuid::random(), partitions, config));
  return add_entries(entries);
}

Result<TopicInfo> Store::adopt_topic(const std::string& name, const Uuid& id,
                                     std::int32_t partitions, const TopicConfig& config) {
  TRY(config.validate());
  return only_outcome(add_entries({new_entry(env_, name, id, partitions, config)}));
}

/// Checks that a new topic fits beside those of the catalogue, and beside the `added` ones.
Result<void> Store::check_new_entry(const CatalogueEntry& entry, const Catalogue& catalogue,
                                    const Catalogue& added, const Error* leftover) {
  TRY(check_no_collision(entry.name, added));
  // A node whose catalogue was lost takes back the folders that have this id.
  const auto is_new = check_new_name(entry.name, catalogue);
  if (!is_new && (is_new.error().code != Errc::kExists || !is_cluster_node(env_) ||
                  find_entry(catalogue, entry.name).found))
    return is_new;
  // What is left of an earlier topic of this name must not become part of the new one.
  if (leftover != nullptr) return fail(*leftover);
  TRY(check_no_folder(env_, entry.name, entry.id, 0, entry.partitions));
  if (!is_new) env_.note_rebuilt(join_path(env_.root, "spool.topics"));
  return {};
}

Store::Outcomes<TopicInfo> Store::add_entries(const std::vector<CatalogueEntry>& entries) {
  std::multimap<std::string_view, std::size_t> by_name;
  for (const CatalogueEntry& entry : entries) {
    TRY(check_topic_name(entry.name));
    if (entry.partitions < 1 || entry.partitions > kPartitionsMax)
      return fail(Errc::kUsage, fmt::format("a topic must have 1 to {} partitions, not {}",
                                            kPartitionsMax, entry.partitions));
    by_name.emplace(entry.name, by_name.size());
  }
  // Before anything is locked: that alone takes a broker's mark of a clean stop away.
  TRY(refuse_brokers_topics(entries.front().name, "made"));
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(const auto before, current_catalogue(env_));
  Catalogue catalogue = *before;
  const auto problems = finish_leaving(catalogue);
  std::vector<Result<TopicInfo>> out(entries.size());
  Catalogue added;
  for (const auto& [name, i] : by_name) {
    const auto leftover = problems.find(entries[i].name);
    const auto fits = check_new_entry(entries[i], catalogue, added,
                                      leftover != problems.end() ? &leftover->second : nullptr);
    out[i] = fits ? Result<TopicInfo>(topic_info(entries[i])) : fail(fits.error());
    if (fits) added.topics.push_back(entries[i]);
  }
  if (added.topics.empty()) return out;
  auto& all = catalogue.topics;
  const auto first_added = all.insert(all.end(), added.topics.begin(), added.topics.end());
  std::ranges::inplace_merge(all, first_added, {}, &CatalogueEntry::name);
  TRY(write_catalogue(env_.fs, env_.root, catalogue, env_.file_mode));
  remember_catalogue(env_, std::move(catalogue));
  fill_reserve(env_);
  return out;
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
        TRY(remove_topic_folders(env, {&earlier, 1}).front());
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

/// Returns the topic's entry as the change would leave it.
Result<CatalogueEntry> Store::altered_entry(const Catalogue& catalogue, const std::string& name,
                                            const TopicChange& change, bool dry_run) {
  TRY(check_topic_name(name));
  const auto place = find_entry(catalogue, name);
  if (!place.found) {
    TRY_ASSIGN(const auto foreign, foreign_topics(&name, catalogue));
    if (!foreign.empty()) return not_ours(name, "altered");
    return fail(PlaceName::of_directory(env_.root).lacks("topic", name));
  }
  const CatalogueEntry& before = catalogue.topics[place.at];
  CatalogueEntry entry = before;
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
  return entry;
}

Result<TopicInfo> Store::alter_topic(const std::string& name, const TopicChange& change,
                                     bool dry_run) {
  TRY(check_topic_name(name));
  if (!dry_run) return only_outcome(alter_topics({&name, 1}, change));
  TRY(refuse_brokers_topics(name, "altered"));
  TRY_ASSIGN(const auto catalogue, current_catalogue(env_));
  TRY_ASSIGN(const CatalogueEntry after, altered_entry(*catalogue, name, change, true));
  return topic_info(after);
}

Store::Outcomes<TopicInfo> Store::alter_topics(std::span<const std::string> names,
                                               const TopicChange& change) {
  TRY(refuse_brokers_topics(names.front(), "altered"));
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(Catalogue catalogue, read_catalogue(env_.fs, env_.root));
  std::vector<Result<TopicInfo>> out;
  bool has_changed = false;
  for (const std::string& name : names) {
    auto after = altered_entry(catalogue, name, change, false);
    out.push_back(after ? Result<TopicInfo>(topic_info(*after)) : fail(after.error()));
    if (!after) continue;
    CatalogueEntry& entry = catalogue.topics[find_entry(catalogue, name).at];
    has_changed = has_changed || entry.config != after->config ||
                  entry.partitions != after->partitions || entry.dense != after->dense;
    entry = std::move(*after);
  }
  if (!has_changed) return out;
  TRY(using_reserve(
      env_, [&] { return write_catalogue(env_.fs, env_.root, catalogue, env_.file_mode); }));
  fill_reserve(env_);
  return out;
}

Result<void> Store::may_delete(const TopicInfo& topic) {
  TRY(refuse_brokers_topics(topic.name, "deleted"));
  if (!topic.ours) return not_ours(topic.name, "removed");
  return {};
}

/// On a full disk the topic's records make room where its indexes do not. Should this be cut short,
/// it is there without them, and goes on at the offsets where it was.
Result<void> Store::delete_topic(const TopicInfo& topic) {
  const auto lacks_room = [](const Outcomes<void>& done) {
    return !done && done.error().code == Errc::kNoSpace;
  };
  if (auto done = delete_topics({&topic, 1}); !lacks_room(done))
    return only_outcome(std::move(done));
  bool emptied = true;
  for (const PartitionId p : topic.partitions)
    if (!empty_partition(env_, place(topic, p))) emptied = false;
  if (auto done = delete_topics({&topic, 1}); !lacks_room(done))
    return only_outcome(std::move(done));
  const char* outcome = emptied ? "was emptied but could not be deleted"
                                : "could not be deleted, though some of its records may be gone";
  return fail(system_error(ENOSPC, fmt::format("topic '{}' {}", topic.name, outcome))
                  .with_hint("free 1 MiB on its file system and run the same command again"));
}

Store::Outcomes<void> Store::delete_topics(std::span<const TopicInfo> topics) {
  for (const TopicInfo& topic : topics)
    TRY(may_delete(topic));
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_byte("topics"));
  TRY_ASSIGN(Catalogue catalogue, read_catalogue(env_.fs, env_.root));
  std::vector<Result<void>> out;
  std::set<std::string> names;
  for (const TopicInfo& topic : topics) {
    const auto place = find_entry(catalogue, topic.name);
    if (place.found && catalogue.topics[place.at].id == topic.id &&
        names.insert(topic.name).second) {
      catalogue.leaving.push_back({topic.name, *topic.id, catalogue.topics[place.at].partitions});
      out.emplace_back();
    } else {
      out.emplace_back(fail(Errc::kDeleted,
                            fmt::format("topic '{}' was deleted by another process", topic.name)));
    }
  }
  if (names.empty()) return out;
  std::erase_if(catalogue.topics, [&](const CatalogueEntry& e) { return names.contains(e.name); });
  TRY(write_making_room(env_, catalogue, std::span(catalogue.leaving).last(names.size())));
  // From here on the topics are gone, whatever happens.
  const auto problems = finish_leaving(catalogue);
  const auto written = write_catalogue(env_.fs, env_.root, catalogue, env_.file_mode);
  fill_reserve(env_);
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const auto found = problems.find(topics[i].name);
    if (!out[i] || found == problems.end()) continue;
    const Error& problem = found->second;
    out[i] = fail(Error{problem.code, problem.sys_errno,
                        fmt::format("topic '{}' is deleted, but some of its files remain until a "
                                    "topic is next created, altered or deleted: {}",
                                    topics[i].name, with_hints(problem.context, problem.hints))});
  }
  // A line that says what is done already: the next change of the catalogue drops it.
  if (!written && written.error().code != Errc::kNoSpace) share_failure(out, written);
  return out;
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
  TRY_ASSIGN(const auto renamed, renamed_folders(env_));
  TRY(remove_renamed(env_, renamed, "", [&](const Uuid& id) { return ours.contains(id); }));
  return env_.fs.sync_dir(env_.root);
}

}  // namespace spool
