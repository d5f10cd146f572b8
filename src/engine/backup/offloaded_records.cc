#include "engine/backup/offloaded_records.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "tier/deleted_topics.h"
#include "tier/identity.h"
#include "tier/layout.h"
#include "tier/owner.h"

namespace spool::backup {

Result<RemoteLog> OffloadedRecords::surviving_manifest(const PartitionPlace& place,
                                                       const PartitionView& view) {
  const auto& all = view.remote->segments;
  std::set<std::string> prefixes;
  for (const RemoteSegment& segment : all)
    prefixes.insert(parent_path(segment.folder) + '/');
  std::set<std::string> keys;
  const auto visit = [&](const tier::ObjectStore::Object& object) -> Result<void> {
    keys.insert(object.key);
    return {};
  };
  for (const std::string& prefix : prefixes)
    TRY(store_->list(prefix, visit, tier::stop_of(from_.env())));
  const auto is_present = [&](const RemoteSegment& segment) {
    return segment.end > view.log_start &&
           std::ranges::all_of(kRemoteSuffixes, [&](std::string_view suffix) {
             return segment.object(suffix).size == 0 || keys.contains(segment.key(suffix));
           });
  };
  const auto first = std::ranges::find_if(all, is_present);
  const auto gap = std::find_if_not(first, all.end(), is_present);
  if (gap != all.end() && gap->base < view.local_start)
    return fail(Errc::kCorrupt, fmt::format("remote storage lacks offsets {} to {} of {}",
                                            gap->base.value(), gap->end.value() - 1, place.name()));
  // Segments that the backup has too are uploaded again, which needs a manifest without holes.
  RemoteLog out{view.remote->revision, view.local_start, {}, {}};
  if (first == all.end() || first->base > view.local_start) return out;
  out.start = std::max(first->base, view.log_start);
  out.segments.assign(first, gap);
  return out;
}

Result<void> OffloadedRecords::check(const TopicInfo& topic, const TierFile& file) {
  if (!store_) {
    TRY_ASSIGN(store_, tier::open_object_store(file.url));
  }
  bool lacks_records = false;
  bool has_objects = false;
  for (const PartitionId partition : topic.partitions) {
    const PartitionPlace place = from_.place(topic, partition);
    TRY_ASSIGN(const PartitionView view, view_partition(from_.env(), place));
    if (!view.remote || view.remote->segments.empty() || place.config.tier.discards) continue;
    TRY(tier::check_marker(from_.env(), file, *store_));
    TRY_ASSIGN(RemoteLog log, surviving_manifest(place, view));
    lacks_records = lacks_records || log.start > view.log_start;
    has_objects = has_objects || !log.segments.empty();
    const bool is_whole = log.segments.size() == view.remote->segments.size();
    manifests_[place.name()] = is_whole ? view.remote : std::make_shared<RemoteLog>(std::move(log));
  }
  if (!lacks_records || has_objects) return {};
  return fail(Errc::kCorrupt,
              fmt::format("'{}' no longer has any of its offloaded records", file.url));
}

Offset OffloadedRecords::start(const PartitionPlace& place, const PartitionView& view) const {
  const auto log = manifests_.find(place.name());
  return log == manifests_.end() ? view.log_start : std::max(view.log_start, log->second->start);
}

/// An offload takes a partition without a manifest for damaged if the store has one. Here that is
/// from after the backup, so the directory needs another owner ID, as with any outdated manifest.
Result<void> OffloadedRecords::check_history(const TopicInfo& topic, Store& target) {
  const LogEnv& env = target.env();
  TRY_ASSIGN(const auto file, read_tier_file(env));
  TRY_ASSIGN(const std::string identity, tier::directory_identity(env));
  if (!file || file->identity != identity) return {};
  for (const PartitionId partition : topic.partitions) {
    const PartitionPlace place = from_.place(topic, partition);
    if (env.fs.stat(join_path(place.dir, kRemoteLogFile))) continue;
    // The records are all in the backup, so a store that is down must not prevent the restore.
    const auto stored =
        tier::newest_manifest(env, *store_, tier::partition_prefix(file->owner, place));
    if (!stored) break;
    if (!*stored) continue;
    TRY(tier::change_owner(env, "is older than its store"));
    break;
  }
  return {};
}

Result<void> OffloadedRecords::keep(const TopicInfo& topic, Store& staging, Store& target) {
  if (!store_ || !topic.config.uses_store()) return {};
  std::vector<RemoteLogPtr> logs;
  for (const PartitionId partition : topic.partitions) {
    const PartitionPlace place = staging.place(topic, partition);
    if (!manifests_.contains(place.name())) continue;
    TRY(write_remote_log(staging.env(), place, *logs.emplace_back(manifests_.at(place.name()))));
  }
  if (!logs.empty()) TRY(tier::cancel_deletion(target.env(), *store_, logs));
  return check_history(topic, target);
}

std::string OffloadedRecords::local_offsets(const TopicInfo& topic) const {
  std::string out;
  for (const PartitionId partition : topic.partitions) {
    const auto view = view_partition(from_.env(), from_.place(topic, partition));
    if (view && view->log_start < view->local_start)
      out += fmt::format(" -o {}={}", partition.value(), view->local_start.value());
  }
  return out;
}

}  // namespace spool::backup
