#include "engine/backup/jobs.h"

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>

#include "backend/directory/resumed_transactions.h"
#include "base/crc32c.h"
#include "engine/backup/staged_files.h"
#include "engine/backup/topic_list.h"
#include "log/lookup.h"
#include "store/commit_count.h"
#include "store/staged_update.h"

namespace spool::backup {
namespace {

Result<void> observe_job(const LogEnv& env, bool has_results, SourceJob& job) {
  TRY_ASSIGN(job.text, read_file(env.fs, job.path));
  if (!has_results) return {};
  TRY_ASSIGN(job.results, env.fs.open(job.path + kResultsSuffix, OpenMode::kRead, 0));
  TRY_ASSIGN(job.results_stat, job.results->stat());
  return {};
}

Result<JobFile> parse_job(const SourceJob& job) {
  if (job.denied) return fail(*job.denied);
  TRY_ASSIGN(JobFile file, JobFile::parse(job.text, job.path));
  if (parse_resume_state(file.checkpoint, job.path, ResumeKind::kProduce) ||
      parse_resume_state(file.checkpoint, job.path, ResumeKind::kReplay))
    return file;
  return fail(Errc::kCorrupt, fmt::format("'{}' is damaged", job.path));
}

bool is_target_of(const JobFile& job, const TopicInfo& topic) {
  const auto target = job.targets.find(topic.name);
  return target != job.targets.end() && target->second == topic.id;
}

bool has_target_among(const JobFile& job, const std::vector<TopicInfo>& topics) {
  return std::ranges::any_of(topics, [&](const TopicInfo& t) { return is_target_of(job, t); });
}

/// As the source had them.
std::map<PartitionId, Offset> listed_ends(const Manifest& manifest, const TopicInfo& topic) {
  std::map<PartitionId, Offset> out;
  for (const PartitionId partition : topic.partitions) {
    const auto saved =
        manifest.partitions.find(fmt::format("{}-{}", topic.name, partition.value()));
    out[partition] = saved == manifest.partitions.end() ? Offset(0) : saved->second.end;
  }
  return out;
}

/// Whether the target's topic is as a restore would leave it.
bool is_as_in_backup(const OpenedBackup& backup, const TopicInfo& saved, Store& target,
                     const TopicInfo& live) {
  if (live.id != saved.id || live.partitions != saved.partitions) return false;
  const Restores restores = read_restores(target.env(), live.name);
  const bool is_restored =
      !restores.empty() && restores.back().ends == ends_of_backup(backup.store->env())[live.name];
  return std::ranges::all_of(live.partitions, [&](PartitionId partition) {
    const PartitionPlace place = backup.store->place(saved, partition);
    const auto theirs = view_partition(backup.store->env(), place);
    const auto ours = view_partition(target.env(), target.place(live, partition));
    // Where the backup has aborted a transaction, the source may have committed it.
    return theirs && ours && ours->log_end == theirs->log_end &&
           (is_restored || ours->log_end == backup.source_end(place));
  });
}

enum class JobTarget : std::uint8_t {
  kFits,     ///< it is being restored, or is unchanged
  kMissing,  ///< the job waits for its restore
  kChanged,
  kUnsaved,  ///< the backup lacks it, or has it from another moment than the checkpoint
};

Result<JobTarget> judge_job_target(const OpenedBackup& backup, const JobFile& job,
                                   const std::string& name, const std::vector<TopicInfo>& restored,
                                   Store* target) {
  const Manifest& manifest = backup.manifest;
  const auto saved = backup.store->find_topic(name);
  if (!saved && saved.error().code != Errc::kNotFound) return fail(saved.error());
  if (!saved || !is_target_of(job, *saved) || !job.ends.contains(name)) return JobTarget::kUnsaved;
  const auto is_earlier = [&](const auto& other) {
    return manifest.moment_of(other.first) < manifest.moment_of(name);
  };
  if (std::ranges::any_of(job.targets, is_earlier) &&
      job.ends.at(name) != listed_ends(manifest, *saved))
    return JobTarget::kUnsaved;
  if (std::ranges::count(restored, name, &TopicInfo::name) > 0) return JobTarget::kFits;
  if (target == nullptr) return JobTarget::kMissing;
  const auto live = target->find_topic(name);
  if (!live && live.error().code != Errc::kNotFound) return fail(live.error());
  if (!live) return JobTarget::kMissing;
  return is_as_in_backup(backup, *saved, *target, *live) ? JobTarget::kFits : JobTarget::kChanged;
}

Result<JobFile> read_saved_job(const OpenedBackup& backup, const JobFileName& name) {
  const auto job = backup.snapshot.jobs.find(name.job);
  if (job == backup.snapshot.jobs.end() ||
      crc32c(as_bytes(job->second.text)) != backup.manifest.files.at(name.text()))
    return fail(Errc::kCorrupt, fmt::format("'{}' is missing, unreadable or damaged",
                                            name.path(backup.store->env())));
  return parse_job(job->second);
}

}  // namespace

Result<SourceJobs> observe_jobs(const LogEnv& env) {
  TRY_ASSIGN(const auto entries, env.fs.list(env.root));
  std::set<std::string> names;
  for (const DirEntry& entry : entries)
    if (is_job_file(entry.name) && !entry.is_link && !entry.is_dir) names.insert(entry.name);
  SourceJobs out;
  for (const std::string& text : names) {
    const auto name = JobFileName::parse(text);
    if (!name || names.contains(text + kOfferSuffix)) continue;
    SourceJob& job = out[name->job];
    job.path = name->path(env);
    job.commits = read_commit_count(env, name->job);
    const auto observed = observe_job(env, names.contains(text + kResultsSuffix), job);
    if (!observed && observed.error().sys_errno != EACCES) return fail(observed.error());
    if (!observed) job.denied = observed.error();
  }
  return out;
}

Result<void> stage_jobs(const Snapshot& snapshot, const LogEnv& backup, std::uint32_t mode,
                        Manifest& next, std::vector<Diagnostic>& said) {
  const auto stage = [&](std::int64_t id, const SourceJob& job,
                         const JobFile& file) -> Result<void> {
    const std::string name = JobFileName{id}.text();
    const std::string path = join_path(join_path(backup.root, kStagingFolder), name);
    const std::string text = file.header() + file.checkpoint;
    if (!next.files.emplace(name, crc32c(as_bytes(text))).second) return {};
    TRY(write_new_file(backup.fs, path, text, mode));
    if (!job.results) return {};
    next.files[name + kResultsSuffix] = 0;  // they have a checksum of their own
    TRY(copy_results(*job.results, backup.fs, path + kResultsSuffix, mode));
    return {};
  };
  const auto is_kept = [&](const auto& target) { return next.kept.contains(target.first); };
  if (!next.kept.empty()) {
    TRY_ASSIGN(const SourceJobs earlier, observe_jobs(backup));
    for (const auto& [id, job] : earlier)
      if (const auto file = parse_job(job); file && std::ranges::any_of(file->targets, is_kept))
        TRY(stage(id, job, *file));
  }
  for (const auto& [id, job] : snapshot.jobs) {
    auto file = parse_job(job);
    if (!file) {
      said.push_back(
          {Level::kWarning,
           "the backup lacks the checkpoint of a job: " + file.error().summary(),
           {job.denied ? "back up as the directory's owner"
                       : "the job's next run replaces that file; delete it if the job is gone"}});
      continue;
    }
    if (!has_target_among(*file, snapshot.topics) || std::ranges::any_of(file->targets, is_kept))
      continue;
    if (!file->taken) {  // an offer keeps the moment of its own backup
      file->taken = next.taken;
      file->commits = job.commits;
      for (const TopicInfo& topic : snapshot.topics)
        if (is_target_of(*file, topic)) file->ends[topic.name] = listed_ends(next, topic);
    }
    TRY(stage(id, job, *file));
  }
  return {};
}

Result<std::vector<std::int64_t>> plan_offers(const OpenedBackup& backup,
                                              const std::vector<TopicInfo>& restored, Store* target,
                                              std::vector<Diagnostic>& said) {
  std::vector<std::int64_t> out;
  for (const auto& [listed, crc] : backup.manifest.files) {
    const auto name = JobFileName::parse(listed);
    if (!name) continue;
    const auto job = read_saved_job(backup, *name);
    if (!job)
      said.push_back({Level::kWarning,
                      "the checkpoint of a job is not restored: " + job.error().summary(),
                      {"without its resume file, that job stores its input again"}});
    if (!job || !has_target_among(*job, restored)) continue;
    std::vector<std::string> others;
    JobTarget worst = JobTarget::kFits;
    for (const auto& [topic, id] : job->targets) {
      TRY_ASSIGN(const JobTarget found, judge_job_target(backup, *job, topic, restored, target));
      if (found != JobTarget::kFits) others.push_back(topic);
      worst = std::max(worst, found);
    }
    if (worst <= JobTarget::kMissing) out.push_back(name->job);
    if (others.empty()) {
      said.push_back({Level::kEvent,
                      fmt::format("the job with '{}' will continue from the backup's checkpoint",
                                  job->resume_path)});
      continue;
    }
    said.push_back(
        {Level::kWarning,
         fmt::format("the job with '{}' cannot continue from the backup without topic{} {}",
                     job->resume_path, others.size() == 1 ? "" : "s", topic_list(others)),
         {worst == JobTarget::kUnsaved
              ? "this backup does not have all of the job's topics in one snapshot"
              : "before the job runs, restore its other topics too; first delete any that exist"}});
  }
  return out;
}

Result<void> leave_offers(const OpenedBackup& backup, const std::vector<TopicInfo>& restored,
                          const std::vector<std::int64_t>& jobs, const LogEnv& target) {
  Fs& fs = target.fs;
  TRY(remove_job_files_if(target, [&](const JobFileName& name, const JobFile& file) {
    return name.is_offer && has_target_among(file, restored);
  }));
  TRY_ASSIGN(const FileStat root, fs.stat(backup.store->root()));
  for (const std::int64_t id : jobs) {
    const SourceJob& job = backup.snapshot.jobs.at(id);
    const JobFileName name{id, true};
    const std::string path = name.path(target);
    TRY_ASSIGN(const FileStat saved, fs.stat(job.path));
    // What the backup's owner had goes to the target's owner, as every new file does.
    const auto finish = [&](File& file) {
      if (saved.owner != root.owner) file.give_to_owner_of(job.path);
      return file.sync();
    };
    TRY(remove_job_file(target, name));
    if (job.results) {
      TRY_ASSIGN(const auto copy,
                 copy_results(*job.results, fs, path + kResultsSuffix, target.file_mode));
      TRY(finish(*copy));
    }
    TRY_ASSIGN(const auto offer, fs.open(path + kTempSuffix, OpenMode::kReplace, target.file_mode));
    TRY(offer->write_at(as_bytes(job.text), 0));
    TRY(finish(*offer));
    TRY(fs.rename(path + kTempSuffix, path));
  }
  return fs.sync_dir(target.root);
}

}  // namespace spool::backup
