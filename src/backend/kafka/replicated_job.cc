#include "backend/kafka/replicated_job.h"

#include <fmt/format.h>

#include "backend/kafka/target_log.h"
#include "backend/resume/job_mirror.h"
#include "backend/transactional_id.h"

namespace spool {
namespace {

class ClusterJobRecords final : public JobRecordsSource {
 public:
  explicit ClusterJobRecords(KafkaBackend& backend) : backend_(backend) {}

  Result<ReplicatedJobs> read() override {
    if (!backend_.capabilities().native())
      return fail(Errc::kDenied, backend_.capabilities().no_native);
    const auto patience_ms =
        backend_.idle_timeout_ms().value_or(backend_.options().write_patience_ms);
    TRY_ASSIGN(session_, remote::Session::open(backend_.options(), patience_ms));
    const auto topic = session_->find_topic(kJobsTopic);
    if (!topic && topic.error().code == Errc::kNotFound) return {};
    TRY(topic);
    JobRecords records;
    const auto add = [&](const BatchView& batch) -> Result<bool> {
      TRY(records.add(batch));
      return true;
    };
    TargetLog log(backend_, session_);
    TRY(log.read(topic_info(kJobsTopic, **topic), PartitionId(0), Offset(0), add));
    return records.jobs();
  }

  Result<std::optional<Uuid>> topic_id(const std::string& name) override {
    if (!session_) return fail(Errc::kDenied, "there is no connection");
    TRY_ASSIGN(const auto topic, session_->find_topic(name));
    return topic->id;
  }

  bool node_answers(std::int32_t node) override {
    constexpr std::int64_t kAnswerMs = 5000;
    const auto session =
        remote::Session::create(backend_.best_effort_options(kAnswerMs), kAnswerMs);
    if (!session || !(*session)->ask_metadata({kJobsTopic})) return false;
    const auto broker = (*session)->broker(node);
    return broker && (*broker)->call<kafka::MetadataResponse>(kafka::MetadataRequest());
  }

 private:
  KafkaBackend& backend_;
  std::shared_ptr<remote::Session> session_;
};

class TopicReplica final : public CheckpointReplica {
 public:
  TopicReplica(KafkaBackend& backend, const ProducerOptions& job, const BrokersFile& cluster,
               ResumeFile& file, std::vector<std::int64_t> replaced)
      : backend_(backend),
        file_(file),
        id_(directory_job(file.state())),
        job_{cluster.self, cluster.own_directory(), {}},
        replaced_(std::move(replaced)),
        local_(Store::open(backend.node->options, backend.node->root).value_or(nullptr)) {
    // In each run, because the run that moved the job may have failed before its first save.
    if (const auto earlier = job_before_move(file.state())) replaced_.push_back(*earlier);
    std::erase(replaced_, id_);
    options_.beside_resume = true;
    options_.reporter = job.reporter;
    options_.new_topic.config = jobs_topic_config();
  }

  Result<void> replace(const ResumeState& state, std::string_view text) override {
    const bool is_first = update_head_.empty();
    job_.file = job_file_of(file_.options, state);
    job_.file.checkpoint = text;
    const std::string value = job_.base_value();
    update_head_ = job_update_head(value);
    TRY(save(job_base_key(id_), value));
    if (is_first) remove_mirrors();
    if (refused_ && local_ && !mirror_) mirror_.emplace(local_->env(), file_);
    if (mirror_) mirror_->replace(state, text);
    return {};
  }
  bool can_append(const ResumeState& state) override {
    if (refused_ && local_) return mirror_ && mirror_->can_append(state);
    return job_file_of(file_.options, state).targets == job_.file.targets;
  }
  Result<void> append(std::string_view update) override {
    if (mirror_) mirror_->append(update);
    return save(job_update_key(id_), update_head_ + std::string(update));
  }

 private:
  Result<void> save(const std::string& key, std::string_view value) {
    if (refused_) return {};
    auto saved = store(key, value);
    if (saved) return {};
    const Errc code = saved.error().code;
    refused_ = code != Errc::kUnreachable && code != Errc::kTimeout && code != Errc::kCancelled &&
               code != Errc::kProducerLost;
    if (!refused_) return saved;
    file_.reporter().warning(fmt::format("the checkpoint of '{}' is only on this machine: {}",
                                         file_.options.path, saved.error().summary()),
                             {code == Errc::kDenied ? kJobsRightsHint : "each run tries again"});
    return {};
  }

  /// The first save also removes the records of the job's predecessors.
  Result<void> store(const std::string& key, std::string_view value) {
    if (!producer_) {
      TRY_ASSIGN(producer_, backend_.producer(options_));
    }
    TRY_ASSIGN(TopicProducer* const topic, producer_->open_topic(kJobsTopic));
    const TimestampMs now = SystemClock().now();
    const ProducerRecord record{now, key, value, {}};
    TRY(topic->check(record));
    (void)topic->send(PartitionId(0), record);  // finish() has the errors
    for (const std::int64_t job : std::exchange(replaced_, {}))
      for (const std::string& earlier : {job_base_key(job), job_update_key(job)})
        (void)topic->send(PartitionId(0), ProducerRecord{now, earlier, std::nullopt, {}});
    return producer_->finish();
  }

  /// `topics describe --cluster` names a mirror that stays. One that is about to be replaced stays
  /// too, so that no backup lacks it.
  void remove_mirrors() {
    if (!local_) return;
    (void)remove_job_files_if(local_->env(), [&](const JobFileName& name, const JobFile& other) {
      return !name.is_offer && !(refused_ && name.job == id_) && other.is_namesake_of(job_.file);
    });
  }

  KafkaBackend& backend_;
  ResumeFile& file_;
  const std::int64_t id_;
  ReplicatedJob job_;  ///< as in its last base
  std::vector<std::int64_t> replaced_;
  const std::unique_ptr<Store> local_;  ///< null for a user who has only the node's socket
  std::optional<JobMirror> mirror_;     ///< from the first replacement after a refusal
  std::string update_head_;
  ProducerOptions options_;
  std::unique_ptr<Producer> producer_;
  bool refused_ = false;
};

}  // namespace

std::unique_ptr<JobRecordsSource> cluster_job_records(KafkaBackend& backend) {
  return std::make_unique<ClusterJobRecords>(backend);
}

void replicate_job(KafkaBackend& backend, const ProducerOptions& options,
                   const BrokersFile& cluster, ResumeFile& file,
                   std::vector<std::int64_t> replaced) {
  file.remember({SavedFact::Kind::kRanOnNode, static_cast<std::uint64_t>(cluster.self)});
  file.replicate_to(
      std::make_unique<TopicReplica>(backend, options, cluster, file, std::move(replaced)));
}

}  // namespace spool
