#include "backend/directory/job_offer.h"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <unistd.h>

#include <fmt/format.h>
#include <xxhash.h>

#include "backend/directory/directory_batches.h"
#include "backend/directory/resumed_transactions.h"
#include "backend/resume/job_mirror.h"
#include "backend/transactional_id.h"
#include "base/shell_words.h"
#include "base/time_text.h"
#include "log/cluster_member.h"
#include "log/deletion/remove_segments.h"
#include "store/commit_count.h"

namespace spool {
namespace {

constexpr std::uint32_t kAdoptedResultsMode = 0600;

struct JobOffer {
  JobFileName name;
  JobFile file;
  ResumeState state;
};

bool is_namesake(const JobFile& saved, const ResumeFile& file, const std::string& target) {
  return saved.resume_path == absolute_resume_path(file.options) &&
         shares_target(saved, file.options, target);
}

Result<std::vector<JobFileName>> find_offers_by_path(const LogEnv& env, const ResumeFile& file,
                                                     const std::string& target) {
  std::vector<JobFileName> out;
  const auto names = list_job_files(env);
  if (!names && !has_restores(env)) return out;  // a broker's clients may be unable to list it
  TRY(names);
  for (const JobFileName& name : *names) {
    if (!name.is_offer) continue;
    const auto offer = JobFile::read(env.fs, name.path(env));
    if (!offer && offer.error().code == Errc::kNotFound) continue;
    if (!offer)
      return fail(offer.error().with_hint(
          "it may be the restored checkpoint of this job; delete it to start from the beginning"));
    if (is_namesake(*offer, file, target)) out.push_back(name);
  }
  return out;
}

/// By the job's ID or, before its first checkpoint, by its path and target.
Result<std::vector<JobFileName>> find_offers(const LogEnv& env, const ResumeFile& file,
                                             const std::string& target) {
  if (!file.loaded() && file.state().done.target.targets.empty())
    return find_offers_by_path(env, file, target);
  const JobFileName own{directory_job(file.state()), true};
  const auto found = env.fs.stat(own.path(env));
  if (!found && found.error().code != Errc::kNotFound) return fail(found.error());
  return found ? std::vector{own} : std::vector<JobFileName>();
}

/// A plain copy of a backup has the job's checkpoint under the name of a mirror.
Result<void> offer_copied_checkpoints(const LogEnv& env, const ResumeFile& file,
                                      const std::string& target) {
  if (!env.fs.stat(join_path(env.root, "spool.backup"))) return {};
  for (const JobFileName& name : list_job_files(env).value_or(std::vector<JobFileName>())) {
    const std::string path = name.path(env);
    const std::string offer = JobFileName{name.job, true}.path(env);
    if (env.fs.stat(offer) || (file.loaded() && name.job != directory_job(file.state()))) continue;
    const auto copy = JobFile::read(env.fs, path);
    if (!copy || !copy->taken || (!file.loaded() && !is_namesake(*copy, file, target))) continue;
    if (env.fs.stat(path + kResultsSuffix))
      TRY(env.fs.rename(path + kResultsSuffix, offer + kResultsSuffix));
    TRY(env.fs.rename(path, offer));
    TRY(env.fs.sync_dir(env.root));
  }
  return {};
}

Result<JobOffer> read_offer(const LogEnv& env, const JobFileName& name, ResumeKind kind) {
  TRY_ASSIGN(JobFile file, JobFile::read(env.fs, name.path(env)));
  TRY_ASSIGN(ResumeState state, parse_resume_state(file.checkpoint, name.path(env), kind));
  if (!file.taken || directory_job(state) != name.job)
    return fail(Errc::kCorrupt, fmt::format("'{}' was not left by a restore", name.path(env)));
  return JobOffer{name, std::move(file), std::move(state)};
}

/// nullopt if it is missing, or was created again.
Result<std::optional<TopicInfo>> find_same_topic(Store& store, const std::string& name,
                                                 const std::optional<Uuid>& id) {
  auto topic = store.find_topic(name);
  if (!topic && topic.error().code != Errc::kNotFound) return fail(topic.error());
  return topic && topic->id == id ? std::optional(std::move(*topic)) : std::nullopt;
}

Result<bool> has_lost_records(Store& store, ResumeFile& file, const TargetProgress& saved) {
  DirectoryBatches log(store);
  for (const auto& [name, target] : saved.targets) {
    TRY_ASSIGN(const auto topic, find_same_topic(store, name, target.id));
    if (!topic) return true;
    const UnseenRestores unseen(file, read_restores(store.env(), name));
    for (const auto& [at, end] : saved.ends) {
      if (at.topic != name) continue;
      if (!std::ranges::binary_search(topic->partitions, at.partition)) return true;
      TRY_ASSIGN(const auto bounds, log.bounds(*topic, at.partition));
      TRY_ASSIGN(const std::string how,
                 evidence_of_loss(log, *topic, at.partition, bounds, end, unseen));
      if (!how.empty()) return true;
    }
  }
  return false;
}

bool has_record_beyond(const TargetProgress& saved, EndsByTopic backup) {
  return std::ranges::any_of(saved.ends, [&](const auto& entry) {
    const auto& [at, end] = entry;
    return end.last && backup.contains(at.topic) &&
           end.last->offset >= backup[at.topic][at.partition];
  });
}

bool has_unsaved_tail(const JobOffer& offer) {
  EndsByTopic backup = offer.file.ends;
  return std::ranges::any_of(offer.state.done.target.ends, [&](const auto& end) {
    return end.second.offset < backup[end.first.topic][end.first.partition];
  });
}

/// Whether `own` is the offered checkpoint or a successor. It may be older, or stem from the
/// restore of another backup. Its witnesses do not show either, since they name only the source of
/// a batch.
bool descends_from(const ResumeState& own, const JobOffer& offer) {
  const ResumeState& offered = offer.state;
  const auto restores = [](std::set<SavedFact> facts) {
    std::erase_if(facts, [](const auto& f) { return f.kind != SavedFact::Kind::kSeenRestore; });
    return facts;
  };
  // A replay's source may have gone back with its target.
  const auto is_passed = [&](const auto& theirs, const auto& ours) {
    return theirs.producer_id == ours.producer_id &&
           (own.kind == ResumeKind::kReplay ? theirs.next == ours.next : theirs.next <= ours.next);
  };
  const auto& sources = offered.done.input.sources;
  const std::int64_t count = own.done.target.count;
  // At the same count, only the offer is sure to explain what was stored beyond it.
  const bool is_midway =
      offered.pending || (offered.done.target.unfinished() && has_unsaved_tail(offer));
  return restores(own.facts) == restores(offered.facts) &&
         std::ranges::mismatch(sources, own.done.input.sources, is_passed).in1 == sources.end() &&
         (count > offered.done.target.count || (count == offered.done.target.count && !is_midway));
}

Result<bool> needs_offer(Store& store, ResumeFile& file, const JobOffer& offer) {
  const ResumeState& own = file.state();
  if (!file.loaded()) return true;
  TRY_ASSIGN(const bool lost, has_lost_records(store, file, own.done.target));
  if (lost) return true;
  // The newer records were put back after the restore.
  if (has_record_beyond(own.done.target, offer.file.ends)) return false;
  if (own.pending) {
    TRY_ASSIGN(const bool lost_commit, has_lost_records(store, file, own.pending->target));
    if (lost_commit) return true;
    if (has_record_beyond(own.pending->target, offer.file.ends)) return false;
  }
  // Sealed results may stem from records that a restored source no longer has.
  if (own.kind == ResumeKind::kReplay && file.fs().stat(file.results_path())) return true;
  return !descends_from(own, offer);
}

Result<void> check_owner(const LogEnv& env, const ResumeFile& file, const JobFileName& name) {
  const std::string path = name.path(env);
  TRY_ASSIGN(const FileStat root, env.fs.stat(env.root));
  TRY_ASSIGN(const FileStat own, file.fs().stat(file.options.path));
  for (const std::string& part : {path, path + kResultsSuffix})
    if (const auto stat = env.fs.stat(part);
        stat && stat->owner != root.owner && stat->owner != own.owner && stat->owner != ::geteuid())
      return fail(
          Errc::kConflict, fmt::format("'{}' belongs to another user", part),
          {fmt::format("if you trust it, run as root: chown {} {}*", own.owner, shell_word(path))});
  return {};
}

Result<void> check_usable(Store& store, ResumeFile& file, const JobOffer& offer) {
  const LogEnv& env = store.env();
  TRY(check_owner(env, file, offer.name));
  for (const auto& [name, id] : offer.file.targets) {
    TRY_ASSIGN(const auto topic, find_same_topic(store, name, id));
    if (!topic)
      return fail(Errc::kConflict, fmt::format("topic '{}' is not restored", name),
                  {"bring it back from the same backup with 'spool topics restore'"});
  }
  const TargetProgress& saved = file.state().done.target;
  for (const auto& [at, end] : saved.ends) {
    if (offer.file.targets.contains(at.topic) || !saved.targets.contains(at.topic)) continue;
    TRY_ASSIGN(const auto topic, find_same_topic(store, at.topic, saved.targets.at(at.topic).id));
    if (!topic || !UnseenRestores(file, read_restores(env, at.topic)).empty()) continue;
    if (end.last || saved.unfinished())
      return fail(
          Errc::kConflict,
          fmt::format(
              "the job has since begun to write to topic '{}', and would repeat those records",
              at.topic),
          {"delete that topic, and restore it if the backup has it"});
  }
  return {};
}

Result<void> adopt_results(const LogEnv& env, const ResumeFile& file, const JobFileName& name) {
  const std::string path = file.results_path();
  const auto results = env.fs.open(name.path(env) + kResultsSuffix, OpenMode::kRead, 0);
  if (!results && results.error().code != Errc::kNotFound) return fail(results.error());
  if (results) {
    TRY_ASSIGN(const auto copy, copy_results(**results, file.fs(), path, kAdoptedResultsMode));
    copy->give_to_owner_of(parent_path(path));
    TRY(copy->sync());
  } else {
    TRY(unlink_if_there(file.fs(), path));
  }
  return file.fs().sync_dir(parent_path(path));
}

Result<void> adopt_offer(const LogEnv& env, ResumeFile& file, JobOffer offer) {
  const std::string time = utc_time_text("{:%FT%TZ}", *offer.file.taken);
  file.reporter().event(
      fmt::format("'{}' went back to the checkpoint in the backup of {}", file.options.path, time));
  if (const auto& tell = file.options.before_going_back)
    TRY(tell(file.state().pending.value_or(file.state().done).input, offer.state.done.input, time));
  if (offer.state.commits || file.state().commits ||
      read_commit_count(env, offer.name.job) != offer.file.commits) {
    TRY(set_commit_count(env, offer.name.job, offer.file.commits));
    TRY(env.fs.sync_dir(env.root));
  }
  TRY(adopt_results(env, file, offer.name));
  // The logs are those of this checkpoint, whatever other restores have cut off before.
  for (const auto& [topic, id] : offer.file.targets)
    for (const RestoredEnds& restore : read_restores(env, topic))
      offer.state.facts.insert({SavedFact::Kind::kSeenRestore, restore.id});
  if (file.options.kind == ResumeKind::kReplay)
    offer.state.facts.insert({SavedFact::Kind::kWentBack});
  return file.adopt(std::move(offer.state));
}

/// nullopt if the job has no need of one.
Result<std::optional<JobOffer>> choose_offer(Store& store, ResumeFile& file,
                                             const std::vector<JobFileName>& names) {
  if (names.size() > 1)
    return fail(Errc::kConflict, fmt::format("{} jobs had that path and target", names.size()),
                {"first run those that still have their resume files"});
  TRY_ASSIGN(JobOffer offer, read_offer(store.env(), names.front(), file.options.kind));
  TRY_ASSIGN(const bool needed, needs_offer(store, file, offer));
  if (!needed) return std::nullopt;
  TRY(check_usable(store, file, offer));
  return std::optional(std::move(offer));
}

/// Returns whether this directory, whose path has the hash `here`, is a copy of one that the job
/// writes to. It then has a mirror that was saved in another directory, or else by this very file.
/// The nodes of a cluster have different directories, but the same topics.
bool is_copied_directory(const LogEnv& env, const ResumeFile& file, std::uint64_t here) {
  const JobFileName name{directory_job(file.state())};
  auto mirror = JobFile::read(env.fs, name.path(env));
  if (!mirror || file.is_for_cluster() || is_cluster_node(env)) return false;
  if (mirror->resume_path == absolute_resume_path(file.options)) return true;
  const auto state = parse_resume_state(mirror->checkpoint, name.path(env), file.options.kind);
  return state && std::ranges::any_of(state->facts, [&](const SavedFact& fact) {
           return fact.kind == SavedFact::Kind::kDirectory && fact.value != here;
         });
}

}  // namespace

Result<std::vector<JobFileName>> find_job_offers(Store& store, const ResumeFile& file,
                                                 const std::string& target) {
  const LogEnv& env = store.env();
  TRY(offer_copied_checkpoints(env, file, target));
  TRY_ASSIGN(auto offers, find_offers(env, file, target));
  // After a lost disk, the job may have started over in a topic that the restore has replaced.
  const auto is_replaced = [&](const auto& saved) {
    const auto topic = store.find_topic(saved.first);
    return topic && topic->id != saved.second.id;
  };
  if (offers.empty() && has_restores(env) && !file.is_for_cluster() &&
      std::ranges::any_of(file.state().done.target.targets, is_replaced))
    return find_offers_by_path(env, file, target);
  return offers;
}

Result<bool> settle_offers(Store& store, ResumeFile& file, const std::vector<JobFileName>& offers) {
  if (offers.empty()) return false;
  if (file.loaded() && file.options.skip_doubtful && !file.options.resend_doubtful) return false;
  auto offer = choose_offer(store, file, offers);
  if (!offer) {
    Error error = offer.error().at(
        fmt::format("'{}' cannot go back to its restored checkpoint", file.options.path));
    if (error.code != Errc::kConflict && error.code != Errc::kCorrupt) return fail(error);
    if (!file.options.resend_doubtful)
      return fail(error.with_hint(
          "to discard that checkpoint, run once with --resend-doubtful, which repeats records"));
    file.reporter().warning(error.summary(), {"spool will discard it, and may repeat records"});
    return false;
  }
  if (!*offer) return false;
  TRY(adopt_offer(store.env(), file, std::move(**offer)));
  return true;
}

Result<void> adopt_mirrored_results(const LogEnv& env, const ResumeFile& file, std::int64_t job) {
  TRY(check_owner(env, file, {job}));
  return adopt_results(env, file, {job});
}

Result<void> refuse_copy_unless_restored(const LogEnv& env, ResumeFile& file) {
  std::error_code problem;
  const std::string root = std::filesystem::weakly_canonical(env.root, problem).string();
  const std::uint64_t here = XXH3_64bits(root.data(), root.size());
  const auto has_unseen_restore = [&](const auto& target) {
    return !UnseenRestores(file, read_restores(env, target.first)).empty();
  };
  TRY(file.refuse_copy([&] {
    return file.value_of(SavedFact::Kind::kDirectory) != here &&
           (env.fs.stat(JobFileName{directory_job(file.state()), true}.path(env)) ||
            std::ranges::any_of(file.state().done.target.targets, has_unseen_restore) ||
            is_copied_directory(env, file, here));
  }));
  file.set_value(SavedFact::Kind::kDirectory, here);
  return {};
}

Result<void> remove_offers(const LogEnv& env, const std::vector<JobFileName>& offers) {
  for (const JobFileName& name : offers)
    if (const auto removed = remove_job_file(env, name); !removed)
      return fail(removed.error().with_hint(fmt::format(
          "the job no longer needs it; as its owner, run: rm {}*", shell_word(name.path(env)))));
  return {};
}

Result<void> check_no_offer(const LogEnv& env, const ResumeFile& file, const std::string& target) {
  if (file.mirror() == nullptr) return {};
  TRY_ASSIGN(const auto names, find_offers(env, file, target));
  if (names.empty()) return {};
  return fail(Errc::kProducerLost,
              fmt::format("the target of '{}' was restored", file.options.path));
}

}  // namespace spool
