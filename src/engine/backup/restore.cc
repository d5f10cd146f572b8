#include "engine/backup/restore.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/human_time.h"
#include "base/shell_words.h"
#include "engine/backup/backup.h"
#include "engine/backup/closing.h"
#include "engine/backup/existing_topic.h"
#include "engine/backup/expiring_records.h"
#include "engine/backup/jobs.h"
#include "engine/backup/offloaded_records.h"
#include "engine/backup/restored_directory.h"
#include "engine/backup/restored_groups.h"
#include "engine/backup/staged_files.h"
#include "engine/backup/staged_partition.h"
#include "engine/backup/topic_list.h"
#include "group/earlier_topics.h"
#include "log/checkpoint.h"
#include "log/cluster_member.h"
#include "log/lookup.h"
#include "security/protection.h"
#include "security/state_file.h"
#include "store/import_topics.h"
#include "store/internal_topics.h"
#include "store/job_records.h"
#include "store/restores.h"
#include "store/staged_update.h"
#include "store/tier_file.h"

namespace spool::backup {
namespace {

bool is_state_topic(const TopicInfo& topic) {
  return !check_not_state(topic.name);
}

bool has_topic(const std::vector<TopicInfo>& topics, std::string_view name) {
  return std::ranges::find(topics, name, &TopicInfo::name) != topics.end();
}

/// A run that is killed after its commit leaves that folder.
Result<void> remove_stale_staging(const LogEnv& env) {
  const std::string folder = join_path(env.root, kStagingFolder);
  if (!env.fs.stat(folder)) return {};
  TRY(env.fs.sync_dir(env.root));  // it may have died before it synced the catalogue
  TRY_ASSIGN(const auto lock, env.locks.try_byte("backup"));
  return lock ? remove_recursively(env.fs, folder) : Result<void>();
}

class Restore {
 public:
  Restore(const Store::Options& options, const RestoreRequest& request, OpenedBackup backup)
      : options_(options), request_(request), backup_(std::move(backup)), from_(*backup_.store) {}
  Restore(const Restore&) = delete;
  Restore& operator=(const Restore&) = delete;
  ~Restore() {
    if (staging_) (void)remove_recursively(options_.fs, staging_->root());
  }

  Result<RestoreReport> run();

 private:
  Result<void> look_at_target();
  Result<void> choose_topics();
  Result<void> check_restorable(const TopicInfo& topic);
  void leave_out(const TopicInfo& topic, const Error& why);
  Result<void> compare_existing();
  Result<void> open_staging();
  Result<void> stage_topic(const TopicInfo& topic);
  Result<void> stage_topics();
  Result<void> choose_offsets();
  Result<void> describe_topics();
  void describe_moments();
  Result<void> commit();
  [[nodiscard]] bool is_named(std::string_view topic) const {
    return request_.topics.contains(std::string(topic));
  }
  void say(Level level, std::string text, Hints hints = {}) {
    report_.diagnostics.push_back({level, std::move(text), std::move(hints)});
  }

  const Store::Options& options_;
  const RestoreRequest& request_;
  OpenedBackup backup_;
  Store& from_;
  std::unique_ptr<Store> target_;  ///< null while it does not exist
  DirLocks::ByteLock staging_lock_;
  std::unique_ptr<Store> staging_;
  bool is_new_ = true;
  bool lacks_offsets_ = false;  ///< the backup's offsets topic cannot be used
  bool fills_offsets_ = false;  ///< the target has an offsets topic, which may have lost commits
  std::vector<TopicInfo> present_;
  std::vector<TopicInfo> chosen_;
  std::vector<std::pair<TopicInfo, TopicInfo>> existing_;  ///< in the backup and in the target
  GroupRestore groups_{backup_};
  OffloadedRecords offloaded_{backup_};
  EarlierTopics earlier_;
  std::vector<std::int64_t> offered_jobs_;
  RestoreReport report_;
};

Result<void> Restore::look_at_target() {
  const auto found = options_.fs.stat(request_.target);
  if (found || found.error().code != Errc::kNotFound) {
    TRY_ASSIGN(target_, Store::open(options_, request_.target));
    if (is_cluster_node(target_->env()) || has_metadata_log(options_.fs, request_.target))
      return fail(Errc::kConflict, fmt::format("'{}' belongs to a cluster node", request_.target),
                  {kClusterRestoreHint});
    TRY_ASSIGN(present_, target_->list_topics());
    TRY_ASSIGN(is_new_, is_new_directory(*target_));
  }
  if (!is_new_) return {};
  for (const char* name : {security::kSecurityFile, security::kProtectionFile, kConfigsFile,
                           "spool.cluster-id", kTierFile})
    if (const auto checked = backup_.check_file(name); !checked)
      return fail(checked.error().with_hint(
          "to restore only topics, without users, ACLs and settings, create any topic first"));
  return {};
}

void Restore::leave_out(const TopicInfo& topic, const Error& why) {
  Error error = why.at(fmt::format("topic '{}' is not restored", topic.name));
  if (topic.name == kOffsetsTopic) {
    lacks_offsets_ = true;
    error = why.at("the offsets of groups are not restored, so they may repeat all their work");
  }
  if (why.code == Errc::kCorrupt) error.hints = {"restore it from another backup, if you have one"};
  if ((why.code == Errc::kCorrupt || why.code == Errc::kUnreachable) && !is_state_topic(topic))
    error.hints.push_back("to copy its intact records, with new offsets, run: " +
                          copy_command(backup_, topic.name, request_.target, topic.name,
                                       "--skip-damaged" + offloaded_.local_offsets(topic)));
  report_.problems.push_back(std::move(error));
}

Result<void> Restore::check_restorable(const TopicInfo& topic) {
  TRY(backup_.check_complete(topic));
  // Other failures may come from the remains of an interrupted run, which the import removes.
  if (target_)
    if (auto free = target_->may_create(topic.name); !free && free.error().code == Errc::kExists)
      return free;
  if (!topic.config.uses_store()) return {};
  TRY_ASSIGN(const auto saved, read_tier_file(from_.env()));
  if (!saved) return {};
  std::optional<TierFile> present;
  if (target_) {
    TRY_ASSIGN(present, read_tier_file(target_->env()));
  }
  if (!present && is_new_) return offloaded_.check(topic, *saved);
  // A store keeps its ID when it is moved to another URL.
  if (present && (present->url == saved->url ||
                  (!saved->store_id.empty() && present->store_id == saved->store_id)))
    return offloaded_.check(topic, *present);
  return fail(Errc::kConflict, fmt::format("it needs the remote storage '{}'", saved->url),
              {present ? "restore it into a new directory"
                       : "to set that store first, run: " +
                             spool_command("topics tier " + shell_word(saved->url))});
}

Result<void> Restore::choose_topics() {
  for (const std::string& name : request_.topics)
    if (const auto found = from_.find_topic(name); !found)
      report_.problems.push_back(found.error());
  for (const TopicInfo& listed : backup_.snapshot.topics) {
    if (listed.name == kJobsTopic && !is_named(kJobsTopic)) continue;  // its jobs get offers
    TRY_ASSIGN(const TopicInfo topic, from_.find_topic(listed.name));  // with the ID of any topic
    const bool asked = request_.topics.empty() || is_named(topic.name);
    // An older transaction log would reuse the producer epochs of the target's topics.
    const bool wanted =
        is_state_topic(topic) ? topic.name == kOffsetsTopic || present_.empty() : asked;
    if (!has_topic(present_, topic.name)) {
      if (!wanted) continue;
      if (const auto checked = check_restorable(topic); checked) {
        chosen_.push_back(topic);
      } else if (checked.error().code == Errc::kCancelled) {
        return checked;
      } else {
        leave_out(topic, checked.error());
      }
    } else if (topic.name == kOffsetsTopic) {
      TRY_ASSIGN(const TopicInfo live, target_->find_topic(topic.name));
      const auto is_shorter = [&](PartitionId partition) {
        const PartitionPlace place = target_->place(live, partition);
        const auto view = view_partition(target_->env(), place);
        return view && view->log_end < backup_.source_end(place);
      };
      fills_offsets_ =
          is_named(topic.name) ||
          (asked && (live.id != topic.id || std::ranges::any_of(live.partitions, is_shorter)));
    } else if (!is_state_topic(topic)) {
      TRY_ASSIGN(const TopicInfo live, target_->find_topic(topic.name));
      if (live.id == topic.id) groups_.staying.push_back(live);
      if (asked) existing_.emplace_back(topic, live);
    }
  }
  if (!request_.topics.empty() &&
      std::ranges::none_of(chosen_, [&](const TopicInfo& t) { return is_named(t.name); }))
    chosen_.clear();
  return {};
}

Result<void> Restore::compare_existing() {
  for (const auto& [saved, live] : existing_) {
    const bool named = is_named(saved.name);
    // Restoring one missing topic should not cost reading all the others.
    const bool suspected = named || chosen_.empty() || backup_.manifest.kept.contains(saved.name);
    const auto found = compare_with_backup(backup_, saved, *target_, live,
                                           suspected ? Comparison::kRecords : Comparison::kOffsets);
    if (!found && found.error().code == Errc::kCancelled) return fail(found.error());
    if (found && !*found) {
      say(named ? Level::kEvent : Level::kDetail,
          fmt::format("topic '{}' already exists, and lacks no record of the backup", saved.name));
      continue;
    }
    const Error error =
        found ? **found
              : found.error().at(fmt::format("topic '{}' exists, and cannot be compared with the "
                                             "backup",
                                             saved.name));
    if (named) {
      report_.problems.push_back(error);
    } else {
      say(Level::kWarning, error.summary(), error.hints);
    }
  }
  return {};
}

Result<void> Restore::open_staging() {
  Fs& fs = options_.fs;
  TRY_ASSIGN(target_, is_new_ ? set_up_directory(options_, backup_, request_.target)
                              : Store::open_for_writing(options_, request_.target, /*make=*/false));
  const LogEnv& env = target_->env();
  TRY(env.locks.begin());  // fails if a broker has the target
  TRY(restore_protection(backup_, env));
  TRY_ASSIGN(staging_lock_, env.locks.lock_byte("backup"));
  const std::string root = join_path(env.root, kStagingFolder);
  TRY(remove_recursively(fs, root));
  TRY(fs.make_dir(root, env.dir_mode));
  TRY(fs.open(join_path(root, kLocksFile), OpenMode::kCreate, env.file_mode));
  TRY_ASSIGN(staging_, Store::open_for_writing(options_, root, /*make=*/false));
  for (const char* name : {kCatalogueFile, kLogStartCheckpoint, kCleanerCheckpoint})
    if (const auto file = backup_.snapshot.files.find(name); file != backup_.snapshot.files.end())
      TRY(write_new_file(fs, join_path(root, name), file->second, env.file_mode));
  return {};
}

Result<void> Restore::stage_topic(const TopicInfo& topic) {
  for (const PartitionId partition : topic.partitions) {
    const PartitionPlace place = staging_->place(topic, partition);
    const auto saved = backup_.snapshot.partitions.find(place.name());
    if (saved == backup_.snapshot.partitions.end()) continue;
    TRY_ASSIGN(const StagedPartition staged,
               stage_partition(from_.env(), staging_->env(), place, saved->second, {}));
    if (staged.damage)
      return fail(Errc::kCorrupt, fmt::format("{} is damaged at offset {} in '{}'", place.name(),
                                              staged.damage->value(), from_.root()));
  }
  return {};
}

Result<void> Restore::stage_topics() {
  TRY(open_staging());
  for (const TopicInfo& topic : std::exchange(chosen_, {})) {
    auto staged = stage_topic(topic);
    if (staged) {
      TRY(offloaded_.keep(topic, *staging_, *target_));
      chosen_.push_back(topic);
      continue;
    }
    if (staged.error().code != Errc::kCorrupt) return staged;
    leave_out(topic, staged.error());
    for (const PartitionId partition : topic.partitions)
      TRY(remove_recursively(options_.fs, staging_->place(topic, partition).dir));
  }
  return backup_.changed_entry() ? close_staged_transactions(*staging_) : Result<void>();
}

/// In a topic that stays, groups get the offsets that they lack only with the offsets topic itself.
Result<void> Restore::choose_offsets() {
  std::ranges::remove_copy_if(chosen_, std::back_inserter(groups_.topics), is_state_topic);
  const auto log = from_.find_topic(std::string(kOffsetsTopic));
  if (!log || lacks_offsets_) return {};
  auto saved = OffsetStore(from_).groups();
  if (const auto complete = backup_.check_complete(*log); !complete) saved = fail(complete.error());
  if (!saved && saved.error().code == Errc::kCorrupt) {
    leave_out(*log, saved.error());
    return {};
  }
  TRY_ASSIGN(groups_.saved, std::move(saved));
  GroupRecords present;
  if (target_) {
    TRY_ASSIGN(present, OffsetStore(*target_).groups());
  }
  const bool all = fills_offsets_ || has_topic(chosen_, kOffsetsTopic);
  for (const auto& [name, group] : groups_.saved)
    for (const auto& [at, value] : group.offsets)
      if (has_topic(groups_.topics, at.topic) ||
          (all && has_topic(groups_.staying, at.topic) && !present[name].offsets.contains(at)))
        groups_.wanted[name].offsets[at] = value;
  if (fills_offsets_)
    say(Level::kEvent,
        fmt::format("topic '{}' exists, so groups get only the offsets that they lack",
                    kOffsetsTopic),
        {"once every other lost topic is restored, 'spool topics backup -y' accepts it"});
  return {};
}

Result<void> Restore::describe_topics() {
  for (const TopicInfo& topic : groups_.topics)
    for (const PartitionId partition : topic.partitions) {
      const PartitionPlace place = from_.place(topic, partition);
      TRY_ASSIGN(const PartitionView view, view_partition(from_.env(), place));
      const Offset start = offloaded_.start(place, view);
      report_.partitions.push_back({topic.name, partition, start, view.log_end,
                                    partition_bytes(from_.env(), place, view),
                                    backup_.manifest.moment_of(topic.name)});
      if (view.log_start < start)
        say(Level::kWarning,
            fmt::format(
                "{}: offsets {} to {} are no longer in remote storage, and cannot be restored",
                place.name(), view.log_start.value(), start.value() - 1));
    }
  describe_moments();
  for (const TopicInfo& topic : groups_.topics)
    if (auto warning =
            expired_records_warning(from_, backup_.manifest, backup_.snapshot.files, topic))
      report_.diagnostics.push_back(std::move(*warning));
  if (const std::size_t omitted = backup_.manifest.omitted.size(); present_.empty() && omitted > 0)
    say(Level::kWarning, fmt::format("the backup left out {} of the source's files", omitted),
        {"if one was the resume file of a job that this backup has no checkpoint for, put it back, "
         "or the job stores its input again"});
  if (present_.empty())
    for (const auto& [name, value] : backup_.manifest.broker_defaults)
      if (value != "-1")
        say(Level::kWarning,
            fmt::format("the source's broker had {}={}, which is not restored", name, value),
            {fmt::format("give 'spool serve' the option -c {}", shell_word(name + '=' + value))});
  TRY_ASSIGN(const auto advice, advise_groups(groups_, target_.get()));
  std::ranges::copy(advice, std::back_inserter(report_.diagnostics));
  return {};
}

void Restore::describe_moments() {
  const Manifest& manifest = backup_.manifest;
  const auto age = [&](TimestampMs moment) {
    return human_seconds(std::max<std::int64_t>(options_.clock.now() - moment, 0) / 1000);
  };
  std::vector<std::string> current;
  for (const TopicInfo& topic : chosen_) {
    if (manifest.kept.contains(topic.name)) {
      earlier_[topic.name] = manifest.moment_of(topic.name);
    } else if (!is_state_topic(topic)) {
      current.push_back(topic.name);
    }
  }
  const char* const verb = request_.dry_run ? "would restore" : "restored";
  if (!current.empty())
    say(Level::kEvent,
        fmt::format("{} {} from a backup that is {} old; later records must be written again", verb,
                    current.size() == 1 ? fmt::format("topic '{}'", current.front())
                                        : fmt::format("{} topics", current.size()),
                    age(manifest.taken)));
  std::map<TimestampMs, std::vector<std::string>> by_moment;
  for (const auto& [topic, moment] : earlier_)
    by_moment[moment].push_back(topic);
  for (const auto& [moment, topics] : by_moment)
    say(Level::kWarning,
        fmt::format(
            "{} topic{} {} from an earlier snapshot: that copy is {} old, and the rest of the "
            "backup {}",
            verb, topics.size() == 1 ? "" : "s", topic_list(topics), age(moment),
            age(manifest.taken)),
        {"a pipeline that reads or writes such a topic may lack results or repeat them"});
}

Result<void> Restore::commit() {
  const bool offsets_staged = has_topic(chosen_, kOffsetsTopic);
  if (offsets_staged)
    TRY(restore_offsets(*staging_, groups_.wanted, [](const std::string&) { return true; }));
  TRY(sync_tree(options_.fs, staging_->root()));
  TRY_ASSIGN(const auto catalogue, current_catalogue(staging_->env()));
  std::vector<ImportedTopic> topics;
  for (const TopicInfo& topic : chosen_) {
    ImportedTopic& imported = topics.emplace_back();
    const CataloguePlace listed = find_entry(*catalogue, topic.name);
    if (listed.found) imported.entry = catalogue->topics[listed.at];
    imported.ours = listed.found;
    imported.entry.name = topic.name;
    imported.entry.id = topic.id.value_or(Uuid::random());
    imported.entry.partitions = topic.partitions.back().value() + 1;
  }
  EndsByTopic ends = ends_of_backup(from_.env());
  if (backup_.changed_entry())
    for (const auto& restored : report_.partitions)
      ends[restored.topic][restored.id] = restored.end;
  return import_topics(*target_, staging_->root(), topics, [&]() -> Result<void> {
    TRY(note_earlier_topics(target_->env(), earlier_));
    TRY(note_restores(from_.env(), target_->env(), groups_.topics, ends));
    TRY(leave_offers(backup_, groups_.topics, offered_jobs_, target_->env()));
    if (offsets_staged) return {};
    return restore_offsets(*target_, groups_.wanted,
                           [&](const std::string& topic) { return has_topic(chosen_, topic); });
  });
}

Result<RestoreReport> Restore::run() {
  TRY(look_at_target());
  if (const auto changed = backup_.changed_entry())
    say(Level::kWarning, fmt::format("'{}' has changed since the backup, and is used as it is now",
                                     join_path(from_.root(), *changed)));
  TRY(choose_topics());
  TRY(compare_existing());
  const bool has_work = !chosen_.empty() || fills_offsets_ || (is_new_ && request_.topics.empty());
  if (has_work) {
    if (!request_.dry_run) TRY(stage_topics());
    TRY(choose_offsets());
    TRY(describe_topics());
    TRY_ASSIGN(offered_jobs_,
               plan_offers(backup_, groups_.topics, target_.get(), report_.diagnostics));
    if (!request_.dry_run) TRY(commit());
  } else if (request_.topics.empty() && report_.problems.empty()) {
    say(Level::kEvent, fmt::format("no topic of '{}' is missing", from_.root()));
  }
  if (!has_work && !request_.dry_run && target_) TRY(remove_stale_staging(target_->env()));
  if (target_ && (!is_new_ || staging_))
    if (auto warning = missing_security(backup_, *target_))
      report_.diagnostics.push_back(std::move(*warning));
  return std::move(report_);
}

}  // namespace

Result<RestoreReport> restore(Store::Options options, const RestoreRequest& request) {
  for (const std::string& topic : request.topics) {
    TRY(check_topic_name(topic));
    if (topic != kOffsetsTopic) TRY(check_not_state(topic));
  }
  if (is_within(request.target, request.backup))
    return fail(Errc::kUsage,
                fmt::format("the log directory '{}' must be outside the backup '{}'",
                            request.target, request.backup),
                {"name the directory to restore into with -d"});
  // Nothing here may compact, or download from a tiered store.
  options.compact_later = nullptr;
  options.segment_source = nullptr;
  TRY_ASSIGN(OpenedBackup backup, OpenedBackup::open(options, request.backup));
  return Restore(options, request, std::move(backup)).run();
}

}  // namespace spool::backup
