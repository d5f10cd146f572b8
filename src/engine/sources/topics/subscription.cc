#include "engine/sources/topics/subscription.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "base/job_pulse.h"
#include "runtime/engine_context.h"

namespace spool {
namespace {

/// In a rebalance, a downstream process that stalls this long is not waited for.
constexpr int kRevokeStallMs = 20'000;
constexpr int kUrgentRevokeStallMs = 5000;

}  // namespace

Subscription::Subscription(Consumer& consumer, const ConsumeOptions& options, Committer& committer)
    : consumer_(consumer),
      options_(options),
      group_(options.group),
      committer_(committer),
      began_(SystemClock().now()),
      finder_(consumer, options, std::bind_front(&Subscription::add_partitions, this)) {}

std::vector<PartitionReader*> Subscription::readers(const std::string& topic) {
  std::vector<PartitionReader*> out;
  for (auto at = index_.lower_bound({topic, PartitionId(0)});
       at != index_.end() && at->first.topic == topic; ++at)
    out.push_back(at->second);
  return out;
}

std::vector<ConsumedPartition*> Subscription::in_state(State state) {
  std::vector<ConsumedPartition*> out;
  for (ConsumedPartition& p : partitions_)
    if (p.state == state) out.push_back(&p);
  return out;
}

ConsumedPartition* Subscription::find(const TopicPartition& at) {
  const auto found = index_.find(at);
  return found != index_.end() && found->second->owned() ? found->second : nullptr;
}

ConsumedPartition* Subscription::find(int id) {
  ConsumedPartition* const p = find(by_id_[static_cast<std::size_t>(id)]);
  return p != nullptr && p->id == id ? p : nullptr;
}

std::vector<std::string> Subscription::topic_names() const {
  std::vector<std::string> out;
  std::set<std::string_view> seen;
  for (const ConsumedPartition& p : partitions_)
    if (seen.insert(p.at().topic).second) out.push_back(p.at().topic);
  return out;
}

bool Subscription::all_finished() const {
  return std::ranges::none_of(partitions_, [](const ConsumedPartition& p) {
    return p.state == State::kAssigned ||
           (p.state == State::kReading && p.progress() != Progress::kFinished);
  });
}

bool Subscription::all_delivered() const {
  return std::ranges::none_of(partitions_, [](const ConsumedPartition& p) {
    return p.state == State::kAssigned ||
           (p.state == State::kReading && p.progress() != Progress::kFinished &&
            p.delivered < p.limit());
  });
}

Result<std::vector<TopicInfo>> Subscription::topics_with_configs() {
  std::vector<TopicInfo> out;
  for (const auto& [name, topic] : finder_.topics())
    out.push_back(topic);
  TRY(consumer_.load_configs(out));
  return out;
}

bool Subscription::outlasts(const Error& error, bool in_transaction) {
  // Recovery::kRetry would be too wide, because a full disk or deleted records end a consumer.
  const bool outage = error.code == Errc::kUnreachable || error.code == Errc::kTimeout;
  // A conflict means that the group has rejected the transaction's offsets.
  const bool aborted =
      in_transaction && consumer_.transactions_expire() &&
      (recovery_of(error.code) == Recovery::kNewEpoch || error.code == Errc::kConflict);
  if (!(outage || aborted) || !options_.follow || pending_signal() != 0) return false;
  job_pulse::on_retry(job_pulse::Retry::kConnection, error.summary());
  if (!in_outage_.exchange(true)) reporter().event(error.summary() + "; trying again", error.hints);
  return true;
}

void Subscription::rewind(int id, Offset offset) {
  if (ConsumedPartition* const p = find(id)) p->rewind_to(offset);
}

void Subscription::reassign(int id) {
  ConsumedPartition* const p = find(id);
  if (p == nullptr) return;
  const bool revoking = p->state == State::kRevoking;
  unassign(*p);
  if (revoking) release({p->at()});
  if (!revoking) p->state = State::kAssigned;
}

Result<void> Subscription::open(ConsumedPartition& p, Offset from) {
  p.topic_partitions = finder_.topics().at(p.at().topic).partitions.size();
  const bool interleaved = options_.follow || (group_.has_command() && !group_.pipes_all());
  return p.reopen(from, interleaved ? Access::kInterleaved : Access::kSequential);
}

bool Subscription::is_caught_up() const {
  return !expects_partitions() && std::ranges::none_of(partitions_, [](const auto& p) {
    return p.state == State::kAssigned || p.has_records();
  });
}

Result<void> Subscription::add_partitions(const TopicInfo& topic,
                                          const std::vector<PartitionId>& chosen) {
  std::vector<ConsumedPartition*> added;
  const bool has_grown = !readers(topic.name).empty();
  for (const PartitionId partition : chosen) {
    ConsumedPartition*& p = index_[{topic.name, partition}];
    if (p != nullptr) continue;
    added.push_back(p = &partitions_.emplace_back(consumer_, topic, partition));
    if (finder_.discovered())
      p->arrival = options_.include || has_grown ? Arrival::kAdded : Arrival::kAwaitedTopic;
    if (!group_.name) p->state = State::kAssigned;
  }
  if (!has_planned_) return {};
  if (!has_grown) TRY(check_guard(added));
  TRY(resolve(added));
  return subscribe(topic.name);
}

Result<void> Subscription::subscribe(const std::string& topic) {
  std::vector<PartitionId> chosen;
  for (const PartitionReader* reader : readers(topic))
    chosen.push_back(reader->at().partition);
  TRY_ASSIGN(const auto id, consumer_.subscribe(finder_.topics().at(topic), chosen));
  const std::lock_guard guard(mutex_);
  if (id) topic_ids_[topic] = *id;
  return {};
}

Result<void> Subscription::discover() {
  TRY(finder_.discover());
  if (has_planned_) return {};
  // Subscribing joins the group, so it comes last. But an offsets file needs the topics' IDs.
  if (group_.offsets_file)
    for (const std::string& topic : topic_names())
      TRY(subscribe(topic));
  std::vector<ConsumedPartition*> all;
  for (ConsumedPartition& p : partitions_)
    all.push_back(&p);
  TRY(check_guard(all));
  TRY(load_offsets_before());
  plan_starts();
  TRY(resolve(all));
  has_planned_ = true;
  if (before_join) {
    TRY(note_first_ends(all));
    TRY(before_join());
  }
  if (!group_.offsets_file)
    for (const std::string& topic : topic_names())
      TRY(subscribe(topic));
  return {};
}

Result<void> Subscription::check_guard(const std::vector<ConsumedPartition*>& partitions) {
  if (!group_guard) return {};
  std::set<TopicPartition> names;
  for (const ConsumedPartition* p : partitions)
    names.insert(p->at());
  return group_guard->check(names);
}

Result<void> Subscription::check_deleted() {
  for (const std::string& topic : consumer_.deleted_topics(false))
    TRY(on_deleted(topic, topic_deleted(topic)));
  return {};
}

Result<void> Subscription::on_deleted(std::string topic, const Error& error) {
  // A state would not fit the records of a new topic of that name.
  if (!survives_deletion(topic) || reads_all_or_none()) return fail(error);
  reporter().report(Level::kEvent, error);
  for (const ConsumedPartition& p : partitions_) {
    if (p.at().topic != topic || !p.has_records() || p.caught_up) continue;
    const Offset from = std::max(p.delivered, p.counted);
    const Offset end = std::min(p.fetcher->last_stable, p.limit());
    if (from < end) TRY(consumer_.options.overtaken(p.name(), from, end));
  }
  partitions_.remove_if([&](ConsumedPartition& p) {
    if (p.at().topic != topic) return false;
    unassign(p);
    index_.erase(p.at());
    return true;
  });
  consumer_.unsubscribe(topic);
  finder_.forget(topic);
  const std::lock_guard guard(mutex_);
  topic_ids_.erase(topic);
  std::erase_if(with_commit_, [&](const TopicPartition& at) { return at.topic == topic; });
  return {};
}

Result<void> Subscription::poll() {
  if (follow_end_.is_due()) TRY(stop_following());
  if (follow_end_.has_passed()) {
    TRY(consumer_.poll());
  } else {
    TRY(finder_.poll());
  }
  TRY(poll_group());
  if (has_first_ && revoking_.empty())
    for (ConsumedPartition* p : in_state(State::kUnassigned))
      p->state = State::kAssigned;
  for (ConsumedPartition& p : partitions_)
    if (p.owned() && p.progress() == Progress::kRewound) TRY(open(p, p.delivered));
  return check_deleted();
}

/// Makes what happens to the first partition happen to all. poll() assigns the others.
void Subscription::widen(Consumer::Rebalance& change) {
  // Every member names the same topics, or the saved state refuses it.
  const TopicPartition first{*std::ranges::min_element(options_.topics), PartitionId(0)};
  const auto is_other = [&](const TopicPartition& at) { return at != first; };
  std::erase_if(change.assigned, is_other);
  for (std::vector<TopicPartition>* list : {&change.lost, &change.revoking}) {
    const bool has_first = has_first_ && !std::ranges::all_of(*list, is_other);
    if (!has_first) consumer_.release(*list);
    list->clear();
    for (const ConsumedPartition& p : partitions_)
      if (has_first && p.state != State::kUnassigned) list->push_back(p.at());
  }
}

void Subscription::release(const std::vector<TopicPartition>& partitions) {
  if (!reads_all_or_none()) return consumer_.release(partitions);
  if (in_state(State::kUnassigned).size() < partitions_.size()) return;
  has_first_ = false;
  std::vector<TopicPartition> all;
  for (const ConsumedPartition& p : partitions_)
    all.push_back(p.at());
  consumer_.release(all);
}

Result<void> Subscription::poll_group() {
  TRY_ASSIGN(auto change, consumer_.poll_group());
  if (!change) return {};
  if (reads_all_or_none()) widen(*change);
  urgent_ = change->urgent;
  drop_lost(change->lost);
  for (const TopicPartition& at : change->assigned) {
    if (!index_.contains(at)) {  // The group has seen a new partition before the finder has.
      TopicInfo grown = finder_.topics().at(at.topic);
      while (grown.partitions.back() < at.partition)
        grown.partitions.push_back(grown.partitions.back() + 1);
      TRY(finder_.add(grown));
    }
    index_.at(at)->state = State::kAssigned;
    has_first_ = reads_all_or_none();
    next_start_ms_ = 0;
  }
  revoking_ = {change->revoking.begin(), change->revoking.end()};
  apply_revoking();
  // A busy member does not get to prepare_wait().
  if (wait_notice_.is_waiting()) wait_notice_.update(partitions_, consumer_, *group_.name);
  return {};
}

void Subscription::delay_revoking(bool delays) {
  if (std::exchange(delays_revoking_, delays) && !delays) apply_revoking();
}

void Subscription::apply_revoking() {
  for (ConsumedPartition& p : partitions_) {
    if (!revoking_.contains(p.at())) {
      if (p.state == State::kRevoking) p.state = State::kReading;
    } else if (p.state == State::kReading && !delays_revoking_) {
      p.state = State::kRevoking;
      committer_.end_lane(p.id);
      revoking_progress_ms_ = steady_ms();
    } else if (p.state == State::kAssigned) {
      unassign(p);
      release({p.at()});
    }
  }
}

void Subscription::unassign(ConsumedPartition& p) {
  revoking_.erase(p.at());
  if (p.owned()) {
    committer_.publish();
    committer_.drop(p.id);
    if (group_.commit == CommitRule::kNever) p.uncommitted = p.delivered;
    Offset& before = delivered_before_[p.at()];
    before = std::max(before, p.delivered);
  }
  p.close();
  p.offset_missed_ms.reset();
  p.state = State::kUnassigned;
}

/// Ends the assignments without a commit, and releases their partitions.
void Subscription::drop_lost(const std::vector<TopicPartition>& lost) {
  if (lost.empty()) return;
  committer_.publish();
  std::vector<std::string> uncommitted;
  for (const TopicPartition& at : lost) {
    if (!index_.contains(at)) continue;
    ConsumedPartition& p = *index_.at(at);
    if (p.owned() && !committer_.settled(p.id)) uncommitted.push_back(p.name());
    unassign(p);
  }
  // The results of --to are committed with the offsets, so none of them is stored twice.
  if (!uncommitted.empty() && !group_.to && !group_.has_store())
    reporter().warning(
        fmt::format("group '{}' rebalanced and reassigned {}; the last records printed are not "
                    "committed and will be delivered again",
                    *group_.name, fmt::join(uncommitted, ", ")));
  release(lost);
}

Result<void> Subscription::release_revoked(const std::function<bool(int id)>& busy) {
  const auto revoking = in_state(State::kRevoking);
  if (revoking.empty()) return {};
  TRY(committer_.commit_now());
  std::int64_t left = committer_.untaken();
  for (const ConsumedPartition* p : revoking)
    left += p->delivered - p->processed;
  if (std::exchange(revoking_left_, left) != left) revoking_progress_ms_ = steady_ms();
  const bool stalled =
      steady_ms() - revoking_progress_ms_ >= (urgent_ ? kUrgentRevokeStallMs : kRevokeStallMs);
  std::vector<TopicPartition> released;
  for (const ConsumedPartition* p : revoking)
    if (!busy(p->id) && (stalled || committer_.settled(p->id))) released.push_back(p->at());
  for (const TopicPartition& at : released)
    if (on_release) on_release(index_.at(at)->id);
  drop_lost(released);
  return {};
}

Result<void> Subscription::stop_following() {
  follow_end_.pass();
  next_start_ms_ = 0;
  for (const std::string& topic : consumer_.deleted_topics(true))
    TRY(on_deleted(topic, topic_deleted(topic)));
  TRY(finder_.discover(true));
  return FollowEnd::end_ranges(consumer_, partitions_);
}

void Subscription::prepare_wait(WaitSet& wait) {
  finder_.prepare_wait(wait);
  follow_end_.prepare_wait(wait);
  if (has_assigned()) wait.at_most(kMissingRetryMs);
  if (std::ranges::any_of(partitions_, [](const auto& p) {
        return p.owned() && p.progress() == Progress::kRewound;
      }))
    wait.at_most(0);
  if (!group_.name) return;
  wait_notice_.update(partitions_, consumer_, *group_.name);
  if (!options_.follow || next_others_ms_ > steady_ms()) wait.at_most(kOthersPollMs);
  if (!in_state(State::kRevoking).empty()) wait.at_most(Committer::kPipeTickMs);
}

}  // namespace spool
