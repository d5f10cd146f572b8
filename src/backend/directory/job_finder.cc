#include "backend/directory/job_finder.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/directory/job_offer.h"
#include "backend/directory/node_view.h"
#include "backend/resume/checkpoint_choice.h"
#include "backend/resume/choice_actions.h"
#include "backend/resume/job_mirror.h"
#include "log/cluster_member.h"
#include "store/jobs_topic.h"

namespace spool {
namespace {

class RecordsOnDisk final : public JobRecordsSource {
 public:
  explicit RecordsOnDisk(Store& store) : store_(store) {}

  Result<ReplicatedJobs> read() override { return read_jobs_topic(store_); }
  Result<std::optional<Uuid>> topic_id(const std::string& name) override {
    TRY_ASSIGN(const TopicInfo topic, store_.find_topic(name));
    return topic.id;
  }
  /// This job has no connection to the other nodes, and relies on what its own node knows.
  bool node_answers(std::int32_t /*node*/) override { return true; }

 private:
  Store& store_;
};

class JobFinder {
 public:
  JobFinder(Store& store, JobRecordsSource& records, const std::string& target)
      : fs_(store.env().fs),
        root_(store.root()),
        store_(&store),
        is_node_(is_cluster_node(store.env())),
        records_(records),
        target_(target) {}
  /// For a node. `store` is null for a user who has only its socket.
  JobFinder(Fs& fs, const std::string& root, Store* store, JobRecordsSource& records,
            const std::string& target)
      : fs_(fs), root_(root), store_(store), is_node_(true), records_(records), target_(target) {}

  /// `moves`: the file is about to change from a directory to a cluster.
  Result<FoundCheckpoint> find(ResumeFile& file, bool moves);
  std::string locate_current(const ResumeFile& file);

 private:
  Result<CheckpointSearch> search(const ResumeFile& file, const Reporter& reporter);
  void look_at_cluster(CheckpointSearch& search);

  Fs& fs_;
  const std::string& root_;
  Store* const store_;
  const bool is_node_;
  JobRecordsSource& records_;
  const std::string& target_;
};

/// After the records were read, since that may have waited for the failover that decides this.
void JobFinder::look_at_cluster(CheckpointSearch& search) {
  if (!is_node_ || search.copies.empty()) return;
  const bool has_quorum = node_has_quorum(fs_, root_);
  const auto cluster = BrokersFile::read(fs_, root_);
  search.has_quorum = has_quorum && cluster;
  search.cluster = cluster.value_or(BrokersFile());
  for (const CheckpointCopy& copy : search.copies)
    if (search.has_quorum && copy.file.resume_path == search.resume_path && !search.is_own(copy) &&
        !search.is_lost(copy) && !records_.node_answers(copy.node))
      search.silent.insert(copy.node);
}

/// Fills in what choose_checkpoint() needs to recognize `job`, whose resume file is missing.
void compare_with_job(CheckpointCopy& copy, const ResumeOptions& job) {
  if (const auto state = parse_resume_state(copy.file.checkpoint, copy.file.resume_path, job.kind))
    copy.overlap = overlap_with_job(copy, *state, job);
}

Result<CheckpointSearch> JobFinder::search(const ResumeFile& file, const Reporter& reporter) {
  CheckpointSearch out{absolute_resume_path(file.options)};
  auto records = records_.read();
  if (!records && records.error().code != Errc::kDenied) return fail(records.error());
  if (!records)
    reporter.warning(fmt::format("cannot tell whether another node has a checkpoint for '{}': {}",
                                 file.options.path, records.error().summary()),
                     {kJobsRightsHint});
  std::vector<CheckpointCopy> all;
  // A broker's clients may be unable to list its directory.
  if (store_ != nullptr)
    if (auto files = read_job_files(store_->env()))
      for (auto& [name, saved] : *files)
        all.push_back(CheckpointCopy::of_file(name, std::move(saved)));
  for (auto& [job, record] : std::move(records).value_or(ReplicatedJobs()))
    all.push_back(CheckpointCopy::of_record(job, std::move(record)));
  const auto topic_id = std::bind_front(&JobRecordsSource::topic_id, &records_);
  for (CheckpointCopy& copy : all) {
    // An offer waits for a topic that is not restored yet.
    bool applies = shares_target(copy.file, file.options, target_);
    if (applies && copy.place != CheckpointCopy::Place::kOffer) {
      TRY_ASSIGN(applies, has_current_target(copy.file, file.options, target_, topic_id));
    }
    if (applies && !file.loaded()) compare_with_job(copy, file.options);
    if (applies) out.copies.push_back(std::move(copy));
  }
  look_at_cluster(out);
  return out;
}

/// The records that this directory has saved under the job's path, unless an offer still needs
/// them.
std::vector<std::int64_t> replaced_records(const CheckpointSearch& search,
                                           const std::vector<JobFileName>& spent) {
  std::set<std::int64_t> jobs;
  for (const CheckpointCopy& copy : search.copies)
    if (copy.place == CheckpointCopy::Place::kRecord &&
        copy.file.resume_path == search.resume_path && search.is_own(copy))
      jobs.insert(copy.job);
  for (const CheckpointCopy& copy : search.copies)
    if (copy.place == CheckpointCopy::Place::kOffer &&
        std::ranges::count(spent, copy.job, &JobFileName::job) == 0)
      jobs.erase(copy.job);
  return {jobs.begin(), jobs.end()};
}

Result<FoundCheckpoint> JobFinder::find(ResumeFile& file, bool moves) {
  FoundCheckpoint out;
  if (store_ != nullptr) {
    TRY_ASSIGN(out.spent, find_job_offers(*store_, file, target_));
  }
  const bool is_new = !file.loaded();
  CheckpointSearch found;
  if (is_new || moves) {
    TRY_ASSIGN(found, search(file, is_new ? file.reporter() : Reporter()));
  }
  const CheckpointChoice choice = choose_checkpoint(found);
  if (is_new && choice.action != CheckpointChoice::Action::kUseOffer) {
    out.spent.clear();
    if (choice.action == CheckpointChoice::Action::kOwnCheckpoint && file.options.skip_doubtful &&
        !file.options.resend_doubtful &&
        choice.copies.front()->place == CheckpointCopy::Place::kMirror)
      TRY(adopt_mirrored_results(store_->env(), file, choice.copies.front()->job));
    TRY_ASSIGN(out.adopted, act_on_choice(choice, file));
  } else if (store_ != nullptr) {
    TRY_ASSIGN(out.adopted, settle_offers(*store_, file, out.spent));
  }
  if (is_new && !out.adopted) warn_of_unused_offers(choice, file);
  out.replaced = replaced_records(found, out.spent);
  return out;
}

std::string JobFinder::locate_current(const ResumeFile& file) {
  const auto found = search(file, Reporter());
  return found ? way_to_current_checkpoint(*found, file) : "";
}

}  // namespace

Result<FoundCheckpoint> find_checkpoint(Store& store, const std::string& target, ResumeFile& file) {
  RecordsOnDisk records(store);
  return JobFinder(store, records, target).find(file, /*moves=*/false);
}

std::string locate_current_checkpoint(Store& store, const std::string& target,
                                      const ResumeFile& file) {
  RecordsOnDisk records(store);
  return JobFinder(store, records, target).locate_current(file);
}

bool has_record_of_cluster_job(Store& store, const ResumeOptions& job) {
  const std::string path = absolute_resume_path(job);
  return std::ranges::any_of(read_jobs_topic(store).value_or(ReplicatedJobs()), [&](const auto& r) {
    const JobFile& saved = r.second.file;
    if (saved.resume_path != path) return false;
    const auto state = parse_resume_state(saved.checkpoint, kJobsTopic, job.kind);
    return state && !state->transactional_id.empty();
  });
}

Result<FoundCheckpoint> find_checkpoint_on_node(const Store::Options& options,
                                                const std::string& root, JobRecordsSource& records,
                                                ResumeFile& file) {
  const auto store = Store::open(options, root).value_or(nullptr);
  TRY(store ? refuse_copy_unless_restored(store->env(), file)
            : file.refuse_copy([] { return false; }));
  JobFinder finder(options.fs, root, store.get(), records, file.options.transactional_label);
  TRY_ASSIGN(FoundCheckpoint found, finder.find(file, /*moves=*/!file.is_for_cluster()));
  if (store) TRY(remove_offers(store->env(), found.spent));
  return found;
}

std::string locate_current_on_node(const Store::Options& options, const std::string& root,
                                   JobRecordsSource& records, const ResumeFile& file) {
  const auto store = Store::open(options, root).value_or(nullptr);
  return JobFinder(options.fs, root, store.get(), records, file.options.transactional_label)
      .locate_current(file);
}

}  // namespace spool
