#include "backend/kafka/replicated_job.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/kafka/target_log.h"
#include "backend/resume/job_mirror.h"
#include "backend/transactional_id.h"
#include "base/encoding.h"
#include "base/text_file.h"

namespace spool {
namespace {

using ReplicatedJobs = std::map<std::int64_t, ReplicatedJob>;

SavedFact ran_on(std::int32_t node) {
  return {SavedFact::Kind::kRanOnNode, static_cast<std::uint64_t>(node)};
}

void report_single_copy(ResumeFile& file, const Error& why) {
  file.advise_once(
      "unreplicated",
      fmt::format("the checkpoint of '{}' has only one copy: {}", file.options.path, why.summary()),
      {why.code == Errc::kDenied
           ? fmt::format("allow this user to create, read and write the topic '{}'", kJobsTopic)
           : "each run tries again"});
}

/// The jobs with the file's path and target.
Result<ReplicatedJobs> read_namesakes(KafkaBackend& backend, const ResumeOptions& options) {
  if (!backend.capabilities().native())
    return fail(Errc::kDenied, backend.capabilities().no_native);
  const auto patience_ms = backend.idle_timeout_ms().value_or(backend.options().write_patience_ms);
  TRY_ASSIGN(const auto session, remote::Session::open(backend.options(), patience_ms));
  const auto topic = session->find_topic(kJobsTopic);
  if (!topic && topic.error().code == Errc::kNotFound) return {};
  TRY(topic);
  JobRecords records;
  const auto add = [&](const BatchView& batch) -> Result<bool> {
    TRY(records.add(batch));
    return true;
  };
  TargetLog log(backend, session);
  TRY(log.read(topic_info(kJobsTopic, **topic), PartitionId(0), Offset(0), add));
  TRY_ASSIGN(const ReplicatedJobs all, records.jobs());
  const std::string& target = options.transactional_label;
  ReplicatedJobs out;
  for (const auto& [job, saved] : all) {
    if (saved.file.resume_path != absolute_resume_path(options)) continue;
    for (const auto& [name, id] : saved.file.targets) {
      if (!target.empty() && !options.accepts_new_topics && name != target) continue;
      const auto found = session->find_topic(name);
      if (!found && found.error().code != Errc::kNotFound) return fail(found.error());
      if (found && (*found)->id == id) out.emplace(job, saved);
    }
  }
  return out;
}

Result<ResumeState> state_of(const ReplicatedJob& job, const ResumeFile& file) {
  return parse_resume_state(job.file.checkpoint, kJobsTopic, file.options.kind);
}

/// Undoes append_note_text().
std::string unescaped_note(std::string_view word) {
  std::string out(take_field(word, '\\'));
  while (!word.empty()) {
    const std::string_view piece = take_field(word, '\\');  // "xHH" and plain text
    if (std::string byte; piece.size() >= 3 && decode_hex(piece.substr(1, 2), byte))
      out.append(byte).append(piece.substr(3));
  }
  return out;
}

Result<Takeover> adopt_job(const ReplicatedJob& job, ResumeFile& file) {
  TRY_ASSIGN(ResumeState state, state_of(job, file));
  const std::string text =
      fmt::format("'{}' continues from the checkpoint of node {}, which is down or was replaced",
                  file.options.path, job.node);
  const auto& notes = state.done.input.notes;
  // Files are checked against what was stored of them, but nothing ties a cursor to its source.
  std::string_view note = notes.empty() ? std::string_view() : notes.front();
  if (take_field(note) == kCursorNote) {
    (void)take_field(note);  // the path
    file.reporter().warning(
        fmt::format("{}, at the cursor {}'", text, unescaped_note(take_field(note))),
        {"if this machine reads another source, run once with --set-cursor ''"});
  } else {
    file.reporter().event(text);
  }
  TRY(file.adopt(std::move(state)));
  return Takeover{.adopted = true};
}

Result<Takeover> start_only_if_told(ResumeFile& file, const std::string& doubt,
                                    const std::string& remedy) {
  auto answer = file.decide("the file is missing, and " + doubt,
                            "start a new job, which stores all its input", "");
  if (answer) return Takeover();
  answer.error().hints.insert(answer.error().hints.begin(), remedy);
  return fail(answer.error());
}

/// The cluster takes some seconds to notice that a machine has failed.
bool node_answers(const KafkaBackend& backend, std::int32_t node) {
  constexpr std::int64_t kAnswerMs = 5000;
  const auto session = remote::Session::create(backend.best_effort_options(kAnswerMs), kAnswerMs);
  if (!session || !(*session)->ask_metadata({kJobsTopic})) return false;
  const auto broker = (*session)->broker(node);
  return broker && (*broker)->call<kafka::MetadataResponse>(kafka::MetadataRequest());
}

class TopicReplica final : public CheckpointReplica {
 public:
  TopicReplica(KafkaBackend& backend, const ProducerOptions& job, const BrokersFile& cluster,
               ResumeFile& file, std::vector<std::int64_t> replaced)
      : backend_(backend),
        file_(file),
        id_(directory_job(file.state())),
        job_{cluster.self, cluster.nodes.at(cluster.self).directory, {}},
        replaced_(std::move(replaced)) {
    options_.beside_resume = true;
    options_.reporter = job.reporter;
    options_.new_topic.config.keep("cleanup.policy", "compact");
    options_.new_topic.config.keep("max.message.bytes", "104857600");
    // A new job reads the whole topic, and only closed segments are compacted.
    options_.new_topic.config.keep("segment.bytes", "16777216");
  }

  Result<void> replace(const ResumeState& state, std::string_view text) override {
    job_.file = job_file_of(file_.options, state);
    job_.file.checkpoint = text;
    const std::string value = job_.base_value();
    update_head_ = job_update_head(value);
    return save(job_base_key(id_), value);
  }
  bool can_append(const ResumeState& state) override {
    return job_file_of(file_.options, state).targets == job_.file.targets;
  }
  Result<void> append(std::string_view update) override {
    return save(job_update_key(id_), update_head_ + std::string(update));
  }

 private:
  Result<void> save(const std::string& key, std::string_view value) {
    if (refused_) return {};
    const bool is_first = !producer_;
    auto saved = store(key, value);
    if (saved && is_first) saved = remove_predecessors();
    if (saved) return {};
    const Errc code = saved.error().code;
    refused_ = code != Errc::kUnreachable && code != Errc::kTimeout && code != Errc::kCancelled &&
               code != Errc::kProducerLost;
    if (!refused_) return saved;
    report_single_copy(file_, saved.error());
    return {};
  }

  Result<void> store(const std::string& key, std::optional<std::string_view> value) {
    if (!producer_) {
      TRY_ASSIGN(producer_, backend_.producer(options_));
    }
    TRY_ASSIGN(TopicProducer* const topic, producer_->open_topic(kJobsTopic));
    const ProducerRecord record{SystemClock().now(), key, value, {}};
    TRY(topic->check(record));
    (void)topic->send(PartitionId(0), record);  // finish() has the error
    return producer_->finish();
  }

  Result<void> remove_predecessors() {
    for (const std::int64_t job : replaced_) {
      TRY(store(job_base_key(job), std::nullopt));
      TRY(store(job_update_key(job), std::nullopt));
    }
    const auto is_shared = [&](const auto& target) {
      return job_.file.targets.contains(target.first);
    };
    // `topics describe --cluster` names a mirror that stays.
    if (const auto local = Store::open(backend_.node->options, backend_.node->root))
      (void)remove_job_files_if((*local)->env(), [&](const JobFileName&, const JobFile& other) {
        return other.resume_path == job_.file.resume_path &&
               std::ranges::any_of(other.targets, is_shared);
      });
    return {};
  }

  KafkaBackend& backend_;
  ResumeFile& file_;
  const std::int64_t id_;
  ReplicatedJob job_;  ///< as in its last base
  const std::vector<std::int64_t> replaced_;
  std::string update_head_;
  ProducerOptions options_;
  std::unique_ptr<Producer> producer_;
  bool refused_ = false;
};

}  // namespace

Result<Takeover> take_over_job(KafkaBackend& backend, const BrokersFile& known, ResumeFile& file) {
  const auto jobs = read_namesakes(backend, file.options);
  if (!jobs && jobs.error().code != Errc::kDenied) return fail(jobs.error());
  if (!jobs) report_single_copy(file, jobs.error());
  if (!jobs || jobs->empty()) return {};
  // The read may have waited for the very failover that decides this.
  Fs& fs = backend.node->options.fs;
  const bool is_current = backend.node->has_quorum();
  const BrokersFile cluster = BrokersFile::read(fs, backend.node->root).value_or(known);
  Takeover own;
  std::vector<const ReplicatedJob*> lost;
  for (const auto& [id, job] : *jobs) {
    const auto node = cluster.nodes.find(job.node);
    if (job.directory == cluster.nodes.at(cluster.self).directory) {
      own.replaced.push_back(id);
    } else if (node == cluster.nodes.end() || node->second.fenced ||
               node->second.directory != job.directory) {
      lost.push_back(&job);
    }
  }
  if (!own.replaced.empty()) return own;
  const std::int32_t other = jobs->begin()->second.node;
  if (!is_current)
    return start_only_if_told(
        file, fmt::format("this node cannot tell whether node {} still has that job", other),
        "start this node, and run the command again");
  if (lost.size() == 1) return adopt_job(*lost.front(), file);
  if (lost.size() > 1)
    return start_only_if_told(
        file, fmt::format("{} lost nodes had a job with that path and target", lost.size()),
        "start the nodes that are only stopped, or bring the job's resume file");
  for (const auto& [id, job] : *jobs)
    if (const auto state = state_of(job, file);
        state && state->facts.contains(ran_on(cluster.self)))
      return start_only_if_told(
          file, fmt::format("node {} has taken the job over from this one", job.node),
          "stop the job there, and copy its resume file back");
  for (const auto& [id, job] : *jobs)
    if (!node_answers(backend, job.node))
      return start_only_if_told(
          file, fmt::format("node {} has a job with that path, but does not answer", job.node),
          "run the command again when the cluster shows that node as down");
  file.reporter().warning(
      fmt::format("node {} also has a job with '{}' and this target; starting a separate one",
                  other, absolute_resume_path(file.options)),
      {"a job that moves between running nodes needs its resume file"});
  return {};
}

void replicate_job(KafkaBackend& backend, const ProducerOptions& options,
                   const BrokersFile& cluster, ResumeFile& file,
                   std::vector<std::int64_t> replaced) {
  file.remember(ran_on(cluster.self));
  file.replicate_to(
      std::make_unique<TopicReplica>(backend, options, cluster, file, std::move(replaced)));
}

}  // namespace spool
