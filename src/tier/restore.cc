#include "tier/restore.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text_file.h"
#include "log/appender.h"
#include "log/cluster_member.h"
#include "log/deletion/remove_segments.h"
#include "log/lookup.h"
#include "log/segment_source.h"
#include "record/marker.h"
#include "tier/deleted_topics.h"
#include "tier/identity.h"
#include "tier/layout.h"
#include "tier/owner.h"
#include "tier/upload.h"

namespace spool::tier {

namespace {

/// Limits the memory that an endless listing can take.
constexpr std::size_t kRestorePartitionsMax = 200'000;

struct Candidate {
  std::string owner;
  PartitionId partition;
  StoredManifest manifest;
  bool deleted = false;  ///< by this owner

  /// A copy that was only opened or trimmed has nothing that its original lacks.
  [[nodiscard]] bool has_uploaded() const {
    return std::ranges::any_of(manifest.log->segments, [this](const RemoteSegment& segment) {
      return segment.folder.starts_with(owner + '/');
    });
  }
};
using Candidates = std::map<std::string, std::vector<Candidate>>;  ///< by topic name

/// The newest manifest of each owner for each partition.
Result<Candidates> find_candidates(ObjectStore& store, const RestoreOptions& options) {
  const auto& topics = options.topics;
  std::map<std::string, ObjectStore::Object> newest;
  const auto visit = [&](const ObjectStore::Object& object) -> Result<void> {
    const auto key = parse_key(object.key);
    if (!key || !key->folder.empty() ||
        !(topics.empty() || topics.contains(std::string(key->topic))))
      return {};
    if (auto& known = newest[parent_path(object.key)]; known.key < object.key) known = object;
    if (newest.size() <= kRestorePartitionsMax) return {};
    return fail(Errc::kTooLarge,
                fmt::format("'{}' has more than {} partitions", options.url, kRestorePartitionsMax),
                {"name the topics"});
  };
  TRY(store.list("", visit, options.stop));
  TRY_ASSIGN(const auto deleted, list_deleted(store, options.stop));
  Candidates out;
  for (const auto& [prefix, object] : newest) {
    const ParsedKey key = *parse_key(object.key);
    TRY_ASSIGN(StoredManifest manifest, read_stored(store, object, options.stop));
    const auto covers = [&](const DeletedTopic& d) { return object.key.starts_with(d.prefix); };
    out[std::string(key.topic)].push_back({std::string(key.owner), key.partition,
                                           std::move(manifest),
                                           std::ranges::any_of(deleted, covers)});
  }
  return out;
}

/// A copy has manifests only for the partitions that it has changed, so the others come from the
/// next best owner.
RestorePlan::Topic choose(std::vector<Candidate>& all, const RestoreOptions& options) {
  const auto sort_for = [&all](const std::string& owner) {
    std::ranges::sort(all, std::greater<>(), [&owner](const Candidate& c) {
      return std::tuple(c.owner == owner, !c.deleted, c.has_uploaded(), c.manifest.written);
    });
  };
  sort_for(options.owner);
  RestorePlan::Topic out{all.front().manifest.topic, all.front().owner, {}};
  sort_for(out.owner);
  std::set<std::string> others;
  std::map<PartitionId, RemoteLogPtr> logs;
  bool is_latest = true;
  for (const Candidate& c : all) {
    const bool is_later = c.owner != out.owner && c.has_uploaded() &&
                          c.manifest.written > all.front().manifest.written;
    is_latest = is_latest && !is_later;
    if (c.owner != out.owner && (!c.deleted || is_later)) others.insert(c.owner);
    if (c.manifest.topic.id == out.entry.id && c.partition.value() < out.entry.partitions)
      logs.emplace(c.partition, c.manifest.log);
  }
  for (const auto& [id, log] : logs)
    out.partitions.push_back({id, log});
  if (options.owner.empty() && !others.empty())
    options.reporter.warning(
        fmt::format("several directories have offloaded topic '{}': using {}, which {}",
                    out.entry.name, out.owner, is_latest ? "uploaded last" : "has not deleted it"),
        {fmt::format("--owner can select {}, and --dry-run shows its offsets",
                     fmt::join(others, ", "))});
  return out;
}

using CutTransactions = std::map<std::int64_t, TxnMarker>;  ///< by producer ID

/// One unreadable object must not prevent a restore.
void warn_if_unread(const LogEnv& env, const Result<void>& read) {
  if (!read && read.error().code != Errc::kCancelled)
    env.reporter.warning("a restored transaction may lack its marker: " + read.error().message());
}

/// Adds the transactions whose markers were uploaded with a segment and lie beyond the last one.
Result<void> add_stored_markers(const LogEnv& env, ObjectStore& store, const RemoteLog& log,
                                CutTransactions& out) {
  std::set<std::string> prefixes;
  std::set<std::string> keys;
  for (const RemoteSegment& segment : log.segments) {
    prefixes.insert(parent_path(segment.folder) + '/');
    keys.insert(segment.key(kMarkersSuffix));
  }
  const auto visit = [&](const ObjectStore::Object& object) -> Result<void> {
    if (!keys.contains(object.key)) return {};
    warn_if_unread(env, read_batches(env, store, object, [&](const BatchView& batch) {
                     const BatchHeader& h = batch.header;
                     if (const auto commits = marker_commits(batch);
                         commits && h.base_offset >= log.end())
                       out[h.producer_id] = {h.producer_id, h.producer_epoch, 0, *commits};
                   }));
    return {};
  };
  for (const std::string& prefix : prefixes)
    TRY(store.list(prefix, visit, stop_of(env)));
  return {};
}

/// Adds the transactions that are open in the last batches, for segments that an earlier release
/// uploaded without markers. Finding all would take a download of the whole log.
Result<void> add_last_transactions(const LogEnv& env, const PartitionPlace& place,
                                   const RemoteSegment& last, CutTransactions& out) {
  TRY_ASSIGN(const std::shared_ptr<File> file, open_remote(env, place, last, kLogSuffix));
  BatchReader reader(file, remote_position_for(env, place, last, *file, last.end - 1),
                     std::size_t{1} << 16);
  std::map<std::int64_t, BatchHeader> open;
  for (;;) {
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch) break;
    const BatchHeader& h = reader.view().header;
    if (h.control()) open.erase(h.producer_id);
    if (!h.control() && h.transactional()) open[h.producer_id] = h;
  }
  if (open.empty()) return {};
  TRY_ASSIGN(const auto aborted, read_remote_aborted(env, place, last));
  for (const auto& entry : open) {
    const BatchHeader& h = entry.second;
    const bool commits = std::ranges::none_of(aborted, [&h](const AbortedEntry& e) {
      return e.producer_id == h.producer_id && e.last >= h.base_offset;
    });
    out.emplace(h.producer_id, TxnMarker{h.producer_id, h.producer_epoch, 0, commits});
  }
  return {};
}

/// Appends the markers that were not offloaded. Repeating this does no harm.
Result<void> end_cut_transactions(const LogEnv& env, ObjectStore& store, const RemoteLog& log,
                                  Appender& appender) {
  if (log.segments.empty()) return {};
  CutTransactions cut;
  TRY(add_stored_markers(env, store, log, cut));
  warn_if_unread(env, add_last_transactions(env, appender.place(), log.segments.back(), cut));
  TRY(env.go_on());
  for (const auto& [producer, marker] : cut) {
    Buffer batch = marker_batch(marker, env.clock.now());
    TRY(appender.append(batch.mutable_bytes()));
  }
  return cut.empty() ? Result<void>() : appender.sync();
}

/// The manifest comes last, and marks the partition as done.
Result<void> restore_partition(const LogEnv& env, const PartitionPlace& place, ObjectStore& store,
                               const RemoteLog& log) {
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  if (view.log_end > view.log_start && view.log_start != log.end())
    return fail(Errc::kConflict,
                fmt::format("cannot restore {}: it already has records", place.name()));
  const auto epochs = log.with_epochs({}, log.end());
  Appender appender(env, place);
  TRY(appender.begin_at(log.end()));
  if (view.log_end == view.log_start && !epochs.empty())
    TRY(appender.lead(epochs.back().epoch + 1));
  TRY(cut_epochs(env, place, log.end()));
  TRY(end_cut_transactions(env, store, log, appender));
  TRY(write_remote_log(env, place, log));
  // From now on a missing manifest is damage.
  return replace_file(env.fs, join_path(place.dir, kRemoteSyncedFile), "", env.file_mode,
                      Durability::kNone);
}

}  // namespace

Result<RestorePlan> plan_restore(const RestoreOptions& options) {
  TRY_ASSIGN(const auto store, open_object_store(options.url));
  auto found = find_candidates(*store, options);
  // A running owner has just replaced a manifest.
  for (int attempt = 0; attempt < 3 && !found && found.error().code == Errc::kNotFound; ++attempt)
    found = find_candidates(*store, options);
  if (!found) return fail(found.error());
  RestorePlan plan;
  std::set<std::string> missing = options.topics;
  for (auto& [name, candidates] : *found) {
    RestorePlan::Topic topic = choose(candidates, options);
    if (!options.owner.empty() && topic.owner != options.owner) continue;
    if (candidates.front().deleted && options.topics.empty()) {
      options.reporter.event(fmt::format("leaving out the deleted topic '{}'", name),
                             {"to restore it too, name it after the URL"});
      continue;
    }
    missing.erase(name);
    plan.topics.push_back(std::move(topic));
  }
  if (plan.topics.empty() || !missing.empty())
    return fail(
        Errc::kNotFound,
        fmt::format("'{}'{} has no offloaded {}{}", options.url,
                    store->endpoint().empty() ? "" : " at " + store->endpoint(),
                    missing.empty() ? "topics" : fmt::format("topic '{}'", *missing.begin()),
                    options.owner.empty() ? "" : " of owner " + options.owner));
  const auto other_owner = [&](const auto& topic) { return topic.owner != plan.topics[0].owner; };
  if (options.take_over && std::ranges::any_of(plan.topics, other_owner))
    return fail(Errc::kUsage, "the topics have several owners, so --take-over needs --owner");
  return plan;
}

Result<void> restore(Store& store, const RestoreOptions& options, RestorePlan& plan) {
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto before, read_tier_file(env));
  if (before && before->url != options.url)
    return fail(Errc::kConflict,
                fmt::format("'{}' uses the remote storage '{}'", env.root, before->url),
                {"restore into a new directory"});
  for (const RestorePlan::Topic& topic : plan.topics)
    if (const auto there = store.find_topic(topic.entry.name); there && there->id != topic.entry.id)
      return fail(Errc::kExists, fmt::format("topic '{}' already exists", topic.entry.name));
  TRY_ASSIGN(const auto objects, open_object_store(options.url));
  if (before) TRY(check_store(env, *before, *objects));
  TRY_ASSIGN(const auto store_id, read_store_id(env, *objects));
  TRY_ASSIGN(const std::string identity, directory_identity(env));
  TRY(update_tier_file(env, [&](TierFile& file) {
    if (options.take_over) file = {options.url, plan.topics.front().owner, identity, {}};
    if (file.owner.empty()) file = {options.url, Uuid::random().text(), identity, {}};
    file.store_id = store_id.value_or("");
  }));
  std::vector<RemoteLogPtr> manifests;
  for (const RestorePlan::Topic& topic : plan.topics)
    for (const RestorePlan::Partition& partition : topic.partitions)
      manifests.push_back(partition.log);
  TRY(cancel_deletion(env, *objects, manifests));
  for (RestorePlan::Topic& topic : plan.topics) {
    const CatalogueEntry& entry = topic.entry;
    auto info = store.find_topic(entry.name);
    if (!info) info = store.adopt_topic(entry.name, entry.id, entry.partitions, entry.config);
    if (!info) return fail(info.error());
    const auto allow_gaps = store.place(*info, PartitionId(0)).allow_gaps;
    if (!entry.dense && allow_gaps) TRY(allow_gaps());
    for (RestorePlan::Partition& partition : topic.partitions) {
      const PartitionPlace place = store.place(*info, partition.id);
      TRY_ASSIGN(const RemoteLogPtr there, read_remote_log(env, place));
      if (!there) TRY(restore_partition(env, place, *objects, *partition.log));
      if (there && std::exchange(partition.log, there)->end() > there->end())
        options.reporter.warning(
            place.name() + " was restored before and lacks the newer records in remote storage",
            {"restore into a new directory to get them"});
    }
  }
  return {};
}

Result<void> repair_manifest(const LogEnv& env, const PartitionPlace& place, bool apply,
                             std::vector<RepairStep>& steps) {
  const auto local = read_remote_log(env, place);
  if (!local && local.error().code != Errc::kCorrupt) return fail(local.error());
  // A node rewrites the file from the cluster's metadata when it starts.
  if ((local && (*local || !place.config.tier.enabled)) || is_cluster_node(env)) return {};
  const auto files = list_partition(env.fs, place.dir);
  if (!files || files->segments.empty()) return {};
  const std::string path = join_path(place.dir, kRemoteLogFile);
  TRY_ASSIGN(const TierFile file, require_tier_file(env));
  TRY_ASSIGN(const auto store, open_object_store(file.url));
  TRY(check_store(env, file, *store));
  TRY_ASSIGN(const auto object, newest_manifest(env, *store, partition_prefix(file.owner, place)));
  if (!object) {
    if (!local)
      steps.push_back(
          {path, 0, Offset(-1), Offset(-1),
           "stays: remote storage has no copy under this directory's owner ID; use 'spool "
           "topics restore' with a new directory",
           false});
    return {};
  }
  TRY_ASSIGN(const StoredManifest stored, read_stored(*store, *object, stop_of(env)));
  RemoteLog log = *stored.log;
  const std::string synced =
      read_file(env.fs, join_path(place.dir, kRemoteSyncedFile)).value_or("");
  if (std::int64_t revision = 0;
      number(synced.substr(0, synced.find(' ')), revision) && log.revision < revision)
    return wrong_store(file, *store, fmt::format("has an outdated manifest of {}", place.name()));
  // The directory is an old backup. A lower revision makes the next offload change the owner ID.
  if (log.end() > files->segments.back()) {
    std::erase_if(log.segments, [&](const auto& s) { return s.end > files->segments.front(); });
    log.start = std::min(log.start, files->segments.front());
    --log.revision;
  }
  steps.push_back(
      {path, 0, Offset(-1), Offset(-1), "is replaced by the copy in remote storage", true});
  return apply ? write_remote_log(env, place, log) : Result<void>();
}

}  // namespace spool::tier
