#include "engine/backup/backup.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/crc32c.h"
#include "base/shell_words.h"
#include "engine/backup/closing.h"
#include "engine/backup/existing_topic.h"
#include "engine/backup/expiring_records.h"
#include "engine/backup/group_histories.h"
#include "engine/backup/jobs.h"
#include "engine/backup/kept_topics.h"
#include "engine/backup/node_snapshot.h"
#include "engine/backup/omissions.h"
#include "engine/backup/owners.h"
#include "engine/backup/replicated_jobs.h"
#include "engine/backup/restored_directory.h"
#include "engine/backup/staged_files.h"
#include "engine/backup/staged_partition.h"
#include "engine/backup/topic_list.h"
#include "log/cluster_member.h"
#include "log/deletion/remove_segments.h"
#include "log/lookup.h"
#include "security/protection.h"
#include "store/internal_topics.h"
#include "store/job_records.h"
#include "store/log_dir.h"
#include "store/restores.h"
#include "store/staged_update.h"
#include "store/tier_file.h"
#include "store/upkeep.h"
#include "tier/owner.h"

namespace spool::backup {
namespace {

constexpr int kCopyAttempts = 5;
constexpr std::chrono::seconds kWritersWait{5};
constexpr const char* kSecurityFile = "spool.security";
constexpr const char* kSeeClusterRestore = "see \"Restoring a cluster\" in spool-backup(7)";

Result<void> check_source(const LogEnv& source, const std::string& dir) {
  TRY(check_log_dir(source.fs, source.root));
  if (is_cluster_node(source)) TRY(check_node_runs(source));
  if (has_metadata_log(source.fs, source.root))
    return fail(Errc::kConflict,
                fmt::format("'{}' belongs to a cluster node, and may have only some partitions",
                            source.root),
                {"back up a cluster with 'spool replay --verbatim --groups'; see spool-backup(7)"});
  if (is_within(dir, source.root))
    return fail(Errc::kUsage, fmt::format("the backup '{}' must be outside the log directory '{}'",
                                          dir, source.root));
  return {};
}

/// Users and ACLs must not be replaced by what is left of them.
Result<void> check_security(const Snapshot& snapshot, const std::string& root) {
  const std::string path = join_path(root, kSecurityFile);
  if (snapshot.files.contains(kSecurityFile)) {
    TRY(without_checksum(snapshot.files.at(kSecurityFile), path));
  } else if (snapshot.files.contains("spool.secured")) {
    return fail(Errc::kCorrupt, fmt::format("'{}', with the users and ACLs, is missing", path));
  }
  return {};
}

/// One attempt, from one snapshot.
class BackupUpdate {
 public:
  BackupUpdate(Store& source, Store& backup, OnLoss on_loss)
      : source_(source), backup_(backup), fs_(backup.env().fs), on_loss_(on_loss) {}

  Result<Report> run(const Store::Options& options);

 private:
  Result<void> check_owner();
  void keep_intact_files();
  Result<void> keep_security();
  void take_source_owner();
  Result<void> open_staging(const Store::Options& options);
  Result<void> stage_small_files();
  [[nodiscard]] std::string evident_loss(const TopicInfo& saved) const;
  [[nodiscard]] bool source_has(const std::string& topic) const;
  [[nodiscard]] std::string restore_hint(const std::vector<std::string>& topics) const;
  void note_loss(const TopicInfo& saved, const std::string& loss, std::string remedy = {});
  void follow_status_topic();
  void note_evident_losses();
  Result<void> note_lowered_limits();
  void report_kept(const std::string& loss, std::string remedy);
  void note_lost_configs(const TopicInfo& topic);
  void report_missing_files();
  Result<void> stage_topic(const TopicInfo& topic);
  Result<void> complete_manifest();
  Result<void> commit();
  std::set<std::string> topics_with_remote_records();
  Result<void> report_remote_records(const std::set<std::string>& reported);

  Store& source_;
  Store& backup_;
  Fs& fs_;
  const OnLoss on_loss_;
  std::unique_ptr<Store> staging_;
  Snapshot snapshot_;
  std::optional<Manifest> previous_;
  std::map<std::string, TopicInfo> saved_topics_;  ///< of the previous backup
  std::map<std::string, TopicInfo> lost_topics_;   ///< among those
  Manifest next_;
  Report report_;
};

/// A source that was moved or restored is recognized by its topic IDs.
Result<void> BackupUpdate::check_owner() {
  TRY_ASSIGN(next_.source, tier::directory_identity(source_.env()));
  if (!previous_) return {};
  TRY_ASSIGN(const auto topics, backup_.list_topics());
  for (const TopicInfo& topic : topics)
    saved_topics_[topic.name] = topic;
  const auto is_saved = [&](const TopicInfo& topic) {
    return topic.id && saved_topics_.contains(topic.name) &&
           saved_topics_.at(topic.name).id == topic.id;
  };
  if (previous_->source == next_.source || std::ranges::any_of(snapshot_.topics, is_saved))
    return {};
  const std::string restore =
      is_cluster_node(source_.env())
          ? kSeeClusterRestore
          : "run: " + spool_command("topics restore " + shell_word(backup_.root()));
  return fail(
      Errc::kConflict,
      fmt::format("'{}' is a backup of another directory, and shares no topic with '{}'",
                  backup_.root(), source_.root()),
      {"back up into an empty directory", "or, if the source has lost its topics, " + restore});
}

void BackupUpdate::keep_intact_files() {
  for (const char* name :
       {kConfigsFile, "spool.cluster-id", kTierFile, security::kProtectionFile}) {
    const auto file = snapshot_.files.find(name);
    if (file == snapshot_.files.end() || without_checksum(file->second, name)) continue;
    Error problem{Errc::kCorrupt, 0,
                  fmt::format("'{}' is damaged", join_path(source_.root(), name))};
    const std::string copy = join_path(backup_.root(), name);
    if (const auto text = read_file(fs_, copy); text && without_checksum(*text, copy)) {
      file->second = *text;
      problem = problem.with_hint(fmt::format("the backup keeps its intact copy, '{}'", copy));
    }
    report_.problems.push_back(std::move(problem));
  }
}

/// After a restore into a directory that had topics, only the backup has the users and ACLs.
Result<void> BackupUpdate::keep_security() {
  if (on_loss_ == OnLoss::kFollowSource) return {};
  TRY_ASSIGN(SmallFiles saved, read_directory_files(backup_.env()));
  // No broker removes this file, so the source has lost it if only the backup has one.
  snapshot_.files.insert(saved.extract(security::kProtectionFile));
  if (snapshot_.files.contains(kSecurityFile) || !saved.contains(kSecurityFile)) return {};
  for (const char* name : {kSecurityFile, "spool.secured"})
    snapshot_.files.insert(saved.extract(name));
  report_kept("the source has lost its users and ACLs",
              restore_security_hint(backup_.root(), source_.root()));
  return {};
}

void BackupUpdate::take_source_owner() {
  if (copy_owner(source_.root(), backup_.root()) && copy_owner(source_.root(), staging_->root()))
    return;
  report_.diagnostics.push_back(
      {previous_ ? Level::kRoutine : Level::kAdvice,
       fmt::format("cannot give '{}' the owner of '{}'", backup_.root(), source_.root()),
       {"change the owner after a restore"}});
}

Result<void> BackupUpdate::open_staging(const Store::Options& options) {
  const std::string root = join_path(backup_.root(), kStagingFolder);
  TRY(remove_recursively(fs_, root));
  // Files inherit this mode, and must not be more widely readable than in the source.
  TRY(fs_.make_dir(root, backup_.env().dir_mode & (source_.env().dir_mode | 07700U)));
  TRY(fs_.open(join_path(root, kLocksFile), OpenMode::kCreate, 0600));
  TRY_ASSIGN(staging_, Store::open_for_writing(options, root, /*make=*/false));
  return {};
}

Result<void> BackupUpdate::stage_small_files() {
  for (const auto& [name, text] : snapshot_.files)
    TRY(write_new_file(fs_, join_path(staging_->root(), name), text,
                       name == kSecurityFile ? 0600U : staging_->env().file_mode));
  return {};
}

/// What shows without reading records. Completes "topic T ..."; empty if there is none.
std::string BackupUpdate::evident_loss(const TopicInfo& saved) const {
  const auto topic = std::ranges::lower_bound(snapshot_.topics, saved.name, {}, &TopicInfo::name);
  if (topic == snapshot_.topics.end() || topic->name != saved.name)
    return "no longer exists in the source";
  if (saved.ours && !topic->ours) return "is missing from the source's catalogue";
  if (saved.id && topic->id != saved.id) return "was deleted and recreated in the source";
  if (!std::ranges::includes(topic->partitions, saved.partitions))
    return "is older in the source, where it has fewer partitions";
  for (const PartitionId partition : saved.partitions) {
    const std::string name = fmt::format("{}-{}", saved.name, partition.value());
    const auto before = previous_->partitions.find(name);
    const auto now = snapshot_.partitions.find(name);
    const Offset end = now == snapshot_.partitions.end() ? Offset(0) : now->second.end;
    if (before != previous_->partitions.end() && end < before->second.end)
      return fmt::format("is older in the source, where {} ends at offset {} instead of {}", name,
                         end.value(), before->second.end.value());
  }
  return {};
}

bool BackupUpdate::source_has(const std::string& topic) const {
  return std::ranges::binary_search(snapshot_.topics, topic, {}, &TopicInfo::name);
}

/// For one topic, or several that were deleted. A node refuses `topics restore`, so it gets a
/// replay, which must not append to a topic that may have some of the records.
std::string BackupUpdate::restore_hint(const std::vector<std::string>& topics) const {
  const std::string& first = topics.front();
  const bool several = topics.size() > 1;
  if (!is_cluster_node(source_.env()))
    return fmt::format("to restore {}, run: {}", several ? "them" : "it",
                       spool_command("topics restore " + shell_word(backup_.root()) +
                                     (several ? "" : " " + shell_word(first))));
  if (!check_not_state(first)) return fmt::format("to restore it, {}", kSeeClusterRestore);
  std::string replay = fmt::format("replay {} --speed max --to-dir {}", fmt::join(topics, " "),
                                   shell_word(source_.root()));
  std::string where = "back";
  if (source_has(first)) {
    const std::string copy = restored_topic_name(source_, first);
    replay += " --to-topic " + copy;
    where = fmt::format("to '{}'", copy);
  }
  return fmt::format("for groups and jobs, {}; to copy only the records {}, run: {}",
                     kSeeClusterRestore, where, spool_command_in(backup_.root(), replay));
}

void BackupUpdate::note_loss(const TopicInfo& saved, const std::string& loss, std::string remedy) {
  if (saved.name == kJobsTopic) return;  // the backup has its checkpoints as files
  // A backup has no open transactions, so its transaction log has nothing to lose.
  if (saved.name == kafka::kTransactionTopic || !lost_topics_.emplace(saved.name, saved).second)
    return;
  if (remedy.empty()) remedy = restore_hint({saved.name});
  report_kept(fmt::format("topic '{}' {}", saved.name, loss), std::move(remedy));
}

void BackupUpdate::report_kept(const std::string& loss, std::string remedy) {
  const std::string text = fmt::format("{}; '{}'", loss, backup_.root());
  if (on_loss_ == OnLoss::kFollowSource) {
    report_.diagnostics.push_back({Level::kEvent, text + " no longer has the earlier copy"});
    return;
  }
  Error problem{Errc::kConflict, 0, text + " keeps its copy"};
  problem.hints = {std::move(remedy), "give -y to discard the copy"};
  report_.problems.push_back(std::move(problem));
}

/// Drops the earlier copy of a deleted or recreated status topic, because each job replaces its
/// report anyway. The copy stays if the source has no other topic, as after a lost disk.
void BackupUpdate::follow_status_topic() {
  const auto saved = saved_topics_.find(std::string(kStatusTopic));
  if (saved == saved_topics_.end()) return;
  const auto is_same = [&](const TopicInfo& t) {
    return t.name == kStatusTopic && t.id == saved->second.id;
  };
  const auto is_other = [](const TopicInfo& t) {
    return t.name != kStatusTopic && !is_internal_topic(t.name);
  };
  if (std::ranges::none_of(snapshot_.topics, is_same) &&
      std::ranges::any_of(snapshot_.topics, is_other))
    saved_topics_.erase(saved);
}

/// Several deleted topics share one message.
void BackupUpdate::note_evident_losses() {
  std::vector<std::string> deleted;
  for (const auto& [name, saved] : saved_topics_)
    if (!is_internal_topic(name) && !source_has(name)) deleted.push_back(name);
  if (deleted.size() > 1) {
    for (const std::string& name : deleted)
      lost_topics_[name] = saved_topics_.at(name);
    report_kept(fmt::format("topics {} no longer exist in the source", topic_list(deleted)),
                restore_hint(deleted));
  }
  for (const auto& [name, saved] : saved_topics_)
    if (const std::string loss = evident_loss(saved); !loss.empty()) note_loss(saved, loss);
}

/// While a topic is kept because of its broker's limits, the backup keeps the broker's earlier
/// configs too: the next run compares with them, and a restore must not bring the mistake back.
Result<void> BackupUpdate::note_lowered_limits() {
  if (!previous_) return {};
  TRY_ASSIGN(SmallFiles files, read_directory_files(backup_.env()));
  bool keeps_configs = false;
  for (const TopicInfo& topic : snapshot_.topics) {
    if (!saved_topics_.contains(topic.name) || lost_topics_.contains(topic.name)) continue;
    const TopicInfo& saved = saved_topics_.at(topic.name);
    TopicInfo before = with_broker_limits(saved, *previous_, files);
    // A manifest without this default is from a release whose brokers had Kafka's.
    if (!before.config.is_set("retention.ms"))
      before.config.keep("retention.ms", std::to_string(kKafkaRetentionMs));
    const TopicInfo now = with_broker_limits(topic, next_, snapshot_.files);
    const LimitComparison both{backup_, before, source_, now, previous_->kept.contains(topic.name)};
    auto lowered = find_lowered_limit(both);
    if (!lowered) lowered = find_new_compaction(both);
    if (!lowered) lowered = find_total_trim(both);
    if (!lowered) continue;
    note_loss(saved, lowered->loss, lowered->remedy);
    keeps_configs =
        keeps_configs || before.config != with_broker_limits(saved, next_, snapshot_.files).config;
  }
  if (!keeps_configs || on_loss_ == OnLoss::kFollowSource) return {};
  next_.broker_defaults = previous_->broker_defaults;
  snapshot_.files.erase(kConfigsFile);
  snapshot_.files.insert(files.extract(kConfigsFile));
  return {};
}

/// The repair of a damaged catalogue leaves each topic with unlimited retention and no other
/// config.
void BackupUpdate::note_lost_configs(const TopicInfo& topic) {
  const auto saved = saved_topics_.find(topic.name);
  if (saved == saved_topics_.end() || topic.dense ||
      topic.config.values() != TopicConfig::Values{{"retention.ms", "-1"}} || !saved->second.ours ||
      saved->second.config.values() == topic.config.values())
    return;
  const auto shows_repair = [&](const auto& file) {
    return file.first.starts_with("spool.bad-spool.topics-") &&
           file.second.modified >= previous_->moment_of(topic.name);
  };
  std::string command = "topics alter " + shell_word(topic.name);
  for (const auto& [name, value] : saved->second.config.values())
    command += " -c " + shell_word(name + '=' + value);
  if (!saved->second.config.is_set("retention.ms")) command += " --delete-config retention.ms";
  const std::string remedy = "to set them again, run: " + spool_command(command + " -y");
  if (std::ranges::any_of(snapshot_.omitted, shows_repair)) {
    note_loss(saved->second, "has lost its configs in the source", remedy);
  } else if (!lost_topics_.contains(topic.name)) {
    report_.diagnostics.push_back(
        {Level::kEvent,
         fmt::format("topic '{}' no longer has its configs in the source", topic.name),
         {remedy}});
  }
}

void BackupUpdate::report_missing_files() {
  for (const std::string& name : previous_->missing) {
    const std::string text =
        fmt::format("'{}' was removed or damaged", join_path(backup_.root(), name));
    const bool is_segment = name.find('/') != std::string::npos;
    if (is_segment && next_.kept.contains(name.substr(0, name.rfind('-')))) {
      report_.problems.push_back(
          {Errc::kCorrupt, 0, text + ", and cannot be replaced while its topic is kept"});
    } else {
      report_.diagnostics.push_back(
          {Level::kEvent, text + "; the backup has the source's state again"});
    }
  }
}

Result<void> BackupUpdate::stage_topic(const TopicInfo& topic) {
  const auto saved = saved_topics_.find(topic.name);
  const bool continues = saved != saved_topics_.end() && saved->second.id == topic.id;
  const SavedPartition none;
  std::vector<std::string> dropped;
  bool routine =
      continues && saved->second.config.retention_bytes() == topic.config.retention_bytes();
  for (const PartitionId partition : topic.partitions) {
    if (on_loss_ == OnLoss::kKeepCopy && lost_topics_.contains(topic.name) &&
        topic.name != kOffsetsTopic)
      break;
    const PartitionPlace place = staging_->place(topic, partition);
    const std::string name = place.name();
    const auto source = snapshot_.partitions.find(name);
    if (source == snapshot_.partitions.end()) continue;
    const bool known = continues && previous_->partitions.contains(name);
    TRY_ASSIGN(StagedPartition staged,
               stage_partition(backup_.env(), staging_->env(), place, source->second,
                               known ? previous_->partitions.at(name) : none,
                               known ? previous_->moment_of(topic.name) : next_.taken));
    snapshot_.partitions.erase(source);  // the source can free its deleted segments
    next_.partitions[name] = std::move(staged.saved);
    report_.copied_bytes += staged.copied_bytes;
    for (const auto& [from, to] : staged.dropped)
      dropped.push_back(fmt::format("{} to {} of {}", from.value(), to.value() - 1, name));
    if (!staged.dropped.empty() && staged.dropped.back().second > staged.over_size_below)
      routine = false;
    if (staged.lost)
      note_loss(saved->second,
                fmt::format("has lost records in the source, where offset {} of {} is missing or "
                            "different",
                            staged.lost->value(), name));
    if (staged.damage)
      report_.problems.push_back(
          Error{
              Errc::kCorrupt, 0,
              fmt::format("{} is damaged at offset {} in the source", name, staged.damage->value())}
              .with_hint("to see the damage, run: " +
                         spool_command("topics verify " + shell_word(topic.name))));
  }
  if (!dropped.empty() && !lost_topics_.contains(topic.name))
    report_.diagnostics.push_back(
        {routine ? Level::kRoutine : Level::kEvent,
         fmt::format("'{}' drops offsets {}, which the source no longer has", backup_.root(),
                     fmt::join(dropped, ", ")),
         {"a trim, retention or compaction may have deleted them"}});
  return {};
}

/// Also closes `staging_`, and drops the staged files that the backup has already, or does not
/// need.
Result<void> BackupUpdate::complete_manifest() {
  TRY_ASSIGN(const SmallFiles files, read_directory_files(staging_->env()));
  TRY_ASSIGN(const SmallFiles present, read_directory_files(backup_.env()));
  for (const auto& [name, text] : files)
    next_.files[name] = crc32c(as_bytes(text));
  TRY_ASSIGN(const auto topics, staging_->list_topics());
  for (const TopicInfo& topic : topics)
    for (const PartitionId partition : topic.partitions) {
      const PartitionPlace place = staging_->place(topic, partition);
      if (!fs_.stat(place.dir)) continue;
      SavedPartition& saved = next_.partitions[place.name()];
      TRY(note_additions(fs_, place.dir, saved));
      TRY(complete_txn_indexes(staging_->env(), place, saved));
    }
  const std::string root = staging_->root();
  const std::uint32_t mode = staging_->env().file_mode;
  staging_.reset();  // NFS only renames a file that is unlinked while open
  TRY_ASSIGN(const auto entries, fs_.list(root));
  for (const auto& [name, is_dir, is_link] : entries) {
    if (is_dir || is_group_history(name)) continue;
    if (!files.contains(name) || (present.contains(name) && present.at(name) == files.at(name)))
      TRY(fs_.unlink(join_path(root, name)));
  }
  TRY(stage_jobs(snapshot_, backup_.env(), mode, next_, report_.diagnostics));
  return write_new_file(fs_, join_path(root, kManifestFile), format_manifest(next_), mode);
}

Result<void> BackupUpdate::commit() {
  const LogEnv& env = backup_.env();
  // From here on, a command that writes to the backup waits for this process to end.
  TRY(env.locks.take_over(kWritersWait));
  TRY(check_untouched(env, previous_));
  TRY_ASSIGN(const auto entries, fs_.list(env.root));
  std::vector<std::string> obsolete;
  for (const DirEntry& entry : entries)
    if (!is_unmanaged(entry.name) && entry.name != kManifestFile &&
        !next_.files.contains(entry.name) && !next_.partitions.contains(entry.name))
      obsolete.push_back(entry.name);
  TRY(stage_removals(env, obsolete));
  TRY(sync_tree(fs_, join_path(env.root, kStagingFolder)));
  TRY(commit_staged_update(env));
  return copy_entry_owners(fs_, source_.root(), env.root);
}

/// In the previous backup, whose run has said so.
std::set<std::string> BackupUpdate::topics_with_remote_records() {
  std::set<std::string> out;
  for (const auto& [name, topic] : saved_topics_) {
    if (!topic.config.uses_store()) continue;
    for (const PartitionId partition : topic.partitions) {
      const auto view = view_partition(backup_.env(), backup_.place(topic, partition));
      if (view && view->log_start < view->local_start) out.insert(name);
    }
  }
  return out;
}

Result<void> BackupUpdate::report_remote_records(const std::set<std::string>& reported) {
  TRY_ASSIGN(const auto tier, read_tier_file(backup_.env()));
  if (!tier) return {};
  TRY_ASSIGN(const auto topics, backup_.list_topics());
  for (const TopicInfo& topic : topics) {
    if (!topic.config.uses_store()) continue;
    for (const PartitionId partition : topic.partitions) {
      const PartitionPlace place = backup_.place(topic, partition);
      const auto view = view_partition(backup_.env(), place);
      if (!view) {
        report_.problems.push_back(view.error());
      } else if (view->log_start < view->local_start) {
        report_.diagnostics.push_back(
            {reported.contains(topic.name) ? Level::kRoutine : Level::kAdvice,
             fmt::format(
                 "{}: offsets {} to {} are only in the tiered store '{}', and not in the backup",
                 place.name(), view->log_start.value(), view->local_start.value() - 1, tier->url)});
      }
    }
  }
  return {};
}

Result<Report> BackupUpdate::run(const Store::Options& options) {
  TRY_ASSIGN(previous_, read_manifest(backup_.env()));
  TRY(check_untouched(backup_.env(), previous_));
  TRY(open_staging(options));
  TRY(stage_group_histories(source_.env(), backup_.env(), staging_->env(),
                            previous_.value_or(Manifest()), next_));
  next_.taken = source_.env().clock.now();
  TRY_ASSIGN(snapshot_,
             is_cluster_node(source_.env()) ? take_node_snapshot(source_) : take_snapshot(source_));
  TRY(add_replicated_jobs(source_.env(), snapshot_));
  TRY(check_owner());
  TRY(check_security(snapshot_, source_.root()));
  keep_intact_files();
  // A source that is a plain copy of a backup has them only in a manifest, which is not copied.
  if (const auto restores = read_restores(source_.env(), snapshot_.topics); !restores.empty())
    snapshot_.files[kRestoredFile] = format_restored_file(restores);
  TRY(keep_security());
  report_.diagnostics =
      note_omissions(source_.env(), snapshot_, previous_.value_or(Manifest()), next_);
  take_source_owner();
  follow_status_topic();
  note_evident_losses();
  TRY(note_lowered_limits());
  TRY(stage_small_files());
  for (const TopicInfo& topic : snapshot_.topics) {
    note_lost_configs(topic);
    TRY(stage_topic(topic));
  }
  TRY(close_staged_transactions(*staging_));
  if (previous_ && on_loss_ == OnLoss::kKeepCopy)
    TRY(keep_topics(backup_, *staging_, lost_topics_, *previous_, next_));
  TRY(complete_manifest());
  if (previous_) report_missing_files();
  const std::set<std::string> reported = topics_with_remote_records();
  TRY(commit());
  TRY(report_remote_records(reported));
  return std::move(report_);
}

Result<std::unique_ptr<Store>> open_backup(const LogEnv& source, const Store::Options& options,
                                           const std::string& dir) {
  // With the source's mode if that is possible; opening reports the failures.
  (void)options.fs.make_dir(dir, source.dir_mode | 0700U);
  TRY_ASSIGN(auto backup, Store::open_for_writing(options, dir, /*make=*/true));
  // A directory of other things is refused before it gets lock files.
  if (!options.fs.stat(join_path(dir, kLocksFile))) {
    TRY_ASSIGN(auto manifest, read_manifest(backup->env()));
    if (!manifest) TRY(check_untouched(backup->env(), manifest));
  }
  return backup;
}

}  // namespace

bool is_within(const std::string& path, const std::string& dir) {
  const auto resolved = [](const std::string& name) {
    std::error_code error;
    const auto full =
        std::filesystem::weakly_canonical(std::filesystem::absolute(name, error), error);
    return error ? name + '/' : (full / "").string();
  };
  return resolved(path).starts_with(resolved(dir));
}

Result<Report> back_up(Store& source, Store::Options options, const std::string& dir,
                       OnLoss on_loss) {
  TRY(check_source(source.env(), dir));
  // Nothing here may compact, or reach a tiered store.
  options.compact_later = nullptr;
  options.segment_source = nullptr;
  options.any_fs = true;  // a backup has one source, so no other host writes to it
  TRY_ASSIGN(const auto backup, open_backup(source.env(), options, dir));
  const LogEnv& env = backup->env();
  TRY_ASSIGN(const auto lock, env.locks.lock_byte("backup"));
  TRY(finish_staged_update(env));  // of a run that this one has waited for
  TRY(env.locks.begin());          // fails if a broker has the backup
  for (int attempt = 1;; ++attempt) {
    auto report = BackupUpdate(source, *backup, on_loss).run(options);
    if (report) return report;
    (void)remove_recursively(env.fs, join_path(dir, kStagingFolder));
    if (report.error().code != Errc::kDeleted) return report;
    if (attempt == kCopyAttempts)
      return fail(Errc::kConflict, report.error().summary(),
                  {"raise the limit on open files above the number of segments"});
  }
}

}  // namespace spool::backup
