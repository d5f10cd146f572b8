#include "broker/tier/tier_service.h"

#include <algorithm>
#include <future>

#include <fmt/format.h>

#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "tier/object_store.h"
#include "tier/owner.h"

namespace spool::broker {

namespace {

using tier::BrokerRequest;
using tier::JobStatus;

constexpr std::int64_t kTierTickMs = 250;
constexpr std::int64_t kTierBackoffMsMax = 15'000;
constexpr std::int64_t kTierLogMs = 60'000;
/// A job's result is kept for this long after its command last asked.
constexpr std::int64_t kJobKeptMs = 600'000;
constexpr std::int64_t kLeaderAnswerMs = 5000;

}  // namespace

TierService::TierService(Broker& broker) : broker_(broker), env_(broker.store().env()) {
  env_.stop = [this] { return stopping_.load(); };
}

void TierService::start_if_configured() {
  const std::lock_guard guard(mutex_);
  if (started_ || stopping_ || !env_.fs.stat(join_path(env_.root, kTierFile))) return;
  started_ = true;
  thread_ = std::thread([this] { run(); });
}

void TierService::stop() {
  {
    const std::lock_guard guard(mutex_);
    cancel();
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
  fetches_.stop();
}

Result<void> TierService::set_store(const std::string& url) {
  TRY_ASSIGN(const std::string normal, tier::normalize_store_url(url));
  TRY(broker_.cluster() != nullptr ? replicated_.set_store(env_, normal)
                                   : tier::set_store(broker_.store(), normal, false));
  start_if_configured();
  return {};
}

std::string TierService::answer_command(const std::string& text) {
  const auto request = tier::parse_request(text);
  if (request && request->kind == BrokerRequest::Kind::kSetStore) {
    const auto set = set_store(request->url);
    return tier::format_status(set ? Result<JobStatus>(JobStatus{}) : fail(set.error()));
  }
  ClusterNode* const node = broker_.cluster();
  if (!request || node == nullptr) return answer_node(text);
  const auto image = node->image();
  const auto* const state = image->partition(request->topic, request->partition);
  if (state == nullptr || state->leader == node->me()) return answer_node(text);
  const auto answer = std::make_shared<std::promise<Result<std::string>>>();
  if (state->leader != cluster::kNobody) {
    node->forward(
        state->leader, text, kLeaderAnswerMs,
        [answer](Result<std::string> said) { answer->set_value(std::move(said)); },
        peer::Kind::kTier);
    if (const auto said = answer->get_future().get()) return *said;
  }
  return tier::format_status(fail(
      Errc::kUnreachable, fmt::format("{}-{} has no reachable leader",
                                      image->topic(request->topic)->name, request->partition)));
}

std::string TierService::answer_node(const std::string& text) {
  const auto request = tier::parse_request(text);
  if (request && request->kind != BrokerRequest::Kind::kSetStore)
    return tier::format_status(submit(*request));
  return tier::format_status(fail(Errc::kUnsupported, "the broker does not support this request",
                                  {"upgrade and restart it"}));
}

Result<JobStatus> TierService::submit(const BrokerRequest& request) {
  const std::lock_guard guard(mutex_);
  if (!started_) TRY(require_tier_file(env_));
  const auto [job, fresh] =
      jobs_.try_emplace(request.id, Job{JobStatus{JobStatus::State::kRunning}});
  job->second.asked_ms = steady_ms();
  if (fresh) {
    queue_.push_back(request);
    changed_.notify_all();
  }
  Result<JobStatus>& status = job->second.status;
  if (status && status->state == JobStatus::State::kRunning &&
      uploading_ == Key(request.topic, request.partition))
    status = JobStatus{status->state, progress_.done, progress_.total};
  return status;
}

void TierService::run() {
  while (!stopping_) {
    run_jobs();
    check_all();
    fetches_.drop_idle();
    std::unique_lock guard(mutex_);
    std::erase_if(jobs_,
                  [](const auto& job) { return steady_ms() - job.second.asked_ms > kJobKeptMs; });
    changed_.wait_for(guard, std::chrono::milliseconds(kTierTickMs),
                      [this] { return stopping_ || !queue_.empty(); });
  }
}

void TierService::run_jobs() {
  for (std::unique_lock guard(mutex_); !queue_.empty() && !stopping_; queue_.pop_front()) {
    const BrokerRequest request = queue_.front();
    progress_ = {};
    guard.unlock();
    const Result<bool> blocked = run_job(request);
    guard.lock();
    // The command goes on by itself once the broker has stopped.
    if (stopping_) return;
    if (blocked && *blocked) progress_.state = JobStatus::State::kBlocked;
    jobs_[request.id] = {blocked ? Result<JobStatus>(progress_) : fail(blocked.error()),
                         steady_ms()};
  }
}

Result<bool> TierService::run_job(const BrokerRequest& request) {
  if (request.kind == BrokerRequest::Kind::kPurge) return purge();
  const TopicPtr topic = broker_.topics().find(request.topic);
  const auto partition = topic ? topic->partition(request.partition) : nullptr;
  if (!partition) return fail(Errc::kDeleted, "the topic was deleted");
  if (partition->standing() == Partition::Standing::kElsewhere)
    return fail(Errc::kConflict, partition->place().name() + " has a new leader", {"try again"});
  if (request.kind == BrokerRequest::Kind::kRollAndOffload && env_.fs.stat(partition->place().dir))
    TRY(partition->end_segment());
  return offload(*partition, request.kind != BrokerRequest::Kind::kCleanUp);
}

Result<bool> TierService::purge() {
  TRY(broker_.cluster() != nullptr ? replicated_.purge(env_) : tier::purge_deleted(env_));
  return false;
}

/// Returns whether a closed segment has to wait.
Result<bool> TierService::offload(Partition& partition, bool upload) {
  const PartitionPlace place = partition.place();
  if (partition.standing() == Partition::Standing::kElsewhere) {
    if (!partition.may_be_cleaned()) return true;
    TRY_ASSIGN(const Expired gone, expire(env_, place, kNoneAgreed));
    if (gone.segments > 0) partition.look_again();
    return false;
  }
  if (broker_.cluster() != nullptr) partition.look_again();
  // The manifest would impose this replica's mistaken start on the archive.
  if (partition.has_lost_start()) return true;
  const Bounds bounds = partition.bounds();
  tier::OffloadOptions options{.upload = upload};
  if (broker_.cluster() != nullptr || partition.knows_log()) options.stable = bounds.stable;
  options.changed = [&partition] { partition.look_again(); };
  options.progress = [this, key = Key(*place.topic_id, place.partition.value())](
                         std::int64_t done, std::int64_t total) {
    const std::lock_guard guard(mutex_);
    uploading_ = key;
    progress_ = {JobStatus::State::kDone, done, total};
  };
  if (broker_.cluster() != nullptr) replicated_.fence(options, place, bounds.epoch);
  Result<bool> blocked = tier::offload_partition(env_, place, options);
  if (!blocked && blocked.error().code == Errc::kCorrupt && broker_.cluster() != nullptr)
    broker_.cluster()->scrubber().check({*place.topic_id, place.partition.value()});
  const std::lock_guard guard(mutex_);
  uploading_ = {{}, -1};
  return blocked;
}

void TierService::check(Task& task, std::string trigger, const std::string& action,
                        const std::function<Result<bool>()>& work) {
  if (stopping_ || (trigger == task.trigger && steady_ms() < task.retry_at_ms.value_or(INT64_MAX)))
    return;
  task.trigger = std::move(trigger);
  const Result<bool> again = work();
  task.backoff_ms =
      again.value_or(true) ? std::clamp(2 * task.backoff_ms, kTierTickMs, kTierBackoffMsMax) : 0;
  task.retry_at_ms.reset();
  if (task.backoff_ms > 0) task.retry_at_ms = steady_ms() + task.backoff_ms;
  const bool failed = !again && !stopping_ && again.error().code != Errc::kDeleted;
  errors_ += failed ? 1 : 0;
  if (failed && steady_ms() >= task.next_log_ms) {
    task.next_log_ms = steady_ms() + kTierLogMs;
    broker_.log(fmt::format("cannot {}: {}", action, again.error().message()));
  }
  run_jobs();
}

/// Polling the partitions' state in memory catches every reason to act: a roll, a trim, a new
/// leader, a new manifest, changed configs, and the passing of time.
void TierService::check_all() {
  const ClusterNode* const node = broker_.cluster();
  if (node != nullptr && !node->serving()) return;
  Topics& topics = broker_.topics();
  if (std::exchange(topics_seen_, topics.moment()) != topics_seen_) {
    ++topic_changes_;
    std::erase_if(partitions_, [&](const auto& entry) { return !topics.find(entry.first.first); });
  }
  const std::string common = fmt::format(
      "{} {}", topic_changes_,
      steady_ms() /
          std::max(broker_.settings().number("log.retention.check.interval.ms"), kTierTickMs));
  if (node != nullptr)
    check(claiming_, common, "give the cluster a new owner ID", [this]() -> Result<bool> {
      TRY(replicated_.leave_original());
      return false;
    });
  if (node == nullptr || node->controller() == node->me())
    check(purging_, common, "delete objects", [this] { return purge(); });
  for (const TopicPtr& topic : topics.all()) {
    if (!topic->info.ours || !topic->info.config.uses_store()) continue;
    for (const PartitionId p : topic->info.partitions) {
      Partition& partition = *topic->partition(p.value());
      const Bounds bounds = partition.bounds();
      const RemoteLogPtr remote = partition.remote();
      check(
          partitions_[{*topic->info.id, p.value()}],
          fmt::format("{} {} {} {} {} {} {}", common, bounds.start.value(), bounds.segment.value(),
                      bounds.stable >= bounds.segment, bounds.epoch.value(),
                      static_cast<int>(partition.standing()), remote ? remote->revision : 0),
          fmt::format("offload {}-{}", topic->info.name, p.value()),
          [&] { return offload(partition, true); });
    }
  }
}

}  // namespace spool::broker
