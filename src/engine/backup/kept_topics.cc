#include "engine/backup/kept_topics.h"

#include <algorithm>

#include "engine/backup/staged_partition.h"
#include "group/offset_store.h"
#include "log/checkpoint.h"
#include "store/staged_update.h"

namespace spool::backup {
namespace {

using Groups = std::map<std::string, GroupRecord>;

Result<void> keep_metadata(const LogEnv& backup, const LogEnv& staging, const KeptTopics& kept) {
  Fs& fs = staging.fs;
  TRY_ASSIGN(const Catalogue before, read_catalogue(fs, backup.root));
  TRY_ASSIGN(Catalogue catalogue, read_catalogue(fs, staging.root));
  const auto is_kept = [&](const auto& topic) { return kept.contains(topic.name); };
  std::erase_if(catalogue.topics, is_kept);
  std::erase_if(catalogue.leaving, is_kept);
  std::ranges::copy_if(before.topics, std::back_inserter(catalogue.topics), is_kept);
  std::ranges::sort(catalogue.topics, {}, &CatalogueEntry::name);
  TRY(write_catalogue(fs, staging.root, catalogue, staging.file_mode));
  remember_catalogue(staging, std::move(catalogue));

  const auto of_kept = [&](const CheckpointEntry& entry) { return kept.contains(entry.topic); };
  for (const char* name : {kLogStartCheckpoint, kCleanerCheckpoint}) {
    const std::string path = join_path(staging.root, name);
    TRY_ASSIGN(const Checkpoint old, read_checkpoint(fs, join_path(backup.root, name)));
    TRY_ASSIGN(Checkpoint merged, read_checkpoint(fs, path));
    std::erase_if(merged.entries, of_kept);
    std::ranges::copy_if(old.entries, std::back_inserter(merged.entries), of_kept);
    TRY(replace_file(fs, path, format_checkpoint(merged.entries), staging.file_mode,
                     Durability::kNone));
  }
  return {};
}

/// Commits the differences between the staged groups and `wanted`, which has each of them.
Result<void> set_offsets(Store& staging, const Groups& wanted) {
  OffsetStore store(staging);
  TRY_ASSIGN(Groups staged, store.groups());
  bool begun = false;
  for (const auto& [name, group] : wanted) {
    const auto& present = staged[name].offsets;
    std::vector<OffsetChange> changes;
    for (const auto& [at, value] : present)
      if (!group.offsets.contains(at)) changes.push_back({at, std::nullopt, {}});
    for (const auto& [at, value] : group.offsets)
      if (const auto old = present.find(at); old == present.end() ||
                                             old->second.offset != value.offset ||
                                             old->second.metadata != value.metadata)
        changes.push_back(
            {at, value.offset, value.metadata, value.leader_epoch, value.expire_time});
    if (changes.empty()) continue;
    if (!std::exchange(begun, true)) {
      TRY_ASSIGN(const TopicInfo topic, staging.find_topic(std::string(kOffsetsTopic)));
      for (const PartitionId partition : topic.partitions)
        TRY(begin_additions(staging.env(), staging.place(topic, partition)));
    }
    TRY(store.change(name, changes, /*raise=*/false));
  }
  return {};
}

}  // namespace

Result<void> keep_topics(Store& backup, Store& staging, const KeptTopics& kept,
                         const Manifest& previous, Manifest& next) {
  if (kept.empty()) return {};
  for (const auto& [name, topic] : kept)
    next.kept[name] = previous.moment_of(name);
  TRY_ASSIGN(Groups wanted, OffsetStore(staging).groups());
  TRY_ASSIGN(const Groups before, OffsetStore(backup).groups());
  for (auto& [name, group] : wanted)
    std::erase_if(group.offsets, [&](const auto& o) { return kept.contains(o.first.topic); });
  // If the offsets topic itself is kept, so are the offsets that the source lacks. Those that it
  // has still apply, because they belong with its results.
  const bool offsets_kept = kept.contains(std::string(kOffsetsTopic));
  for (const auto& [name, group] : before)
    for (const auto& offset : group.offsets)
      if (offsets_kept || kept.contains(offset.first.topic)) wanted[name].offsets.insert(offset);

  const auto topic_of = [](const std::string& name) { return name.substr(0, name.rfind('-')); };
  const auto is_kept = [&](const auto& entry) { return kept.contains(topic_of(entry.first)); };
  for (const auto& partition : next.partitions)
    if (is_kept(partition))
      TRY(remove_recursively(staging.env().fs, join_path(staging.root(), partition.first)));
  std::erase_if(next.partitions, is_kept);
  for (const auto& partition : previous.partitions) {
    if (!is_kept(partition)) continue;
    next.partitions.insert(partition);
    if (topic_of(partition.first) == kOffsetsTopic)
      TRY(stage_previous(backup.env(), staging.env(), partition.first, partition.second));
  }
  TRY(keep_metadata(backup.env(), staging.env(), kept));
  return set_offsets(staging, wanted);
}

}  // namespace spool::backup
