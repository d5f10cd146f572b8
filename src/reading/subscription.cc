#include "reading/subscription.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/commit_note.h"
#include "backend/signals.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "format/human_numbers.h"
#include "io/posix_fs.h"
#include "reading/read_range.h"
#include "runtime/common.h"

namespace spool {
namespace {

constexpr int kOthersPollMs = 100;  ///< between checks of what other members have committed
/// When another member's commit has not moved for this long, the rest of the partition is looked
/// at.
constexpr int kOthersStallMs = 3000;
/// In a rebalance, a downstream process that stalls this long is not waited for.
constexpr int kRevokeStallMs = 20'000;
constexpr int kUrgentRevokeStallMs = 5000;
/// An election takes less time than this.
constexpr int kLeaderlessMs = 30'000;
/// A coordinator that has just started may deny a committed offset for a moment.
constexpr int kMissedOffsetMs = 5000;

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
           (p.state == State::kReading && (p.rewound || !p.finished));
  });
}

Result<std::vector<TopicInfo>> Subscription::topics_with_configs() {
  std::vector<TopicInfo> out;
  for (const auto& [name, topic] : finder_.topics())
    TRY(consumer_.load_config(out.emplace_back(topic)));
  return out;
}

bool Subscription::has_own_commit(const ConsumedPartition& p) {
  const auto metadata = committed_metadata(p);
  // A reset keeps the note of a stage, and writes none of its own.
  return !metadata || !CommitNote::parse(*metadata).text().empty();
}

bool Subscription::outlasts(const Error& error, bool in_transaction) {
  // Not all of Recovery::kRetry: a full disk and deleted records end a consumer.
  const bool outage = error.code == Errc::kUnreachable || error.code == Errc::kTimeout;
  // A conflict is the group's: it has rejected the transaction's offsets.
  const bool aborted =
      in_transaction && consumer_.transactions_expire() &&
      (recovery_of(error.code) == Recovery::kNewEpoch || error.code == Errc::kConflict);
  if (!(outage || aborted) || !options_.follow || pending_signal() != 0) return false;
  if (!in_outage_.exchange(true)) reporter().event(error.summary() + "; trying again", error.hints);
  return true;
}

void Subscription::rewind(int id, Offset offset) {
  ConsumedPartition* const p = find(id);
  if (p == nullptr) return;
  p->close();
  p->delivered = offset;
  p->rewound = p->finished = true;
  p->caught_up = false;
}

void Subscription::reassign(int id) {
  ConsumedPartition* const p = find(id);
  if (p == nullptr) return;
  const bool revoking = p->state == State::kRevoking;
  unassign(*p);
  if (revoking) consumer_.release({p->at()});
  if (!revoking) p->state = State::kAssigned;
}

Result<void> Subscription::open(ConsumedPartition& p, Offset from) {
  p.rewound = false;
  p.topic_partitions = finder_.topics().at(p.at().topic).partitions.size();
  const bool turns = options_.follow || (group_.exec && !group_.pipes_all());
  return p.open(from, turns ? Access::kInterleaved : Access::kSequential, p.topic_partitions);
}

/// A member that has nothing to do, although there are records.
void Subscription::note_waiting() {
  const bool owns = std::ranges::any_of(partitions_, [](const auto& p) {
    return p.state == State::kAssigned || (p.owned() && !p.finished);
  });
  const char* what = nullptr;
  if (!owns && !consumer_.fully_assigned()) {
    what =
        "to assign partitions; a member that is busy or was killed delays that, and so does a "
        "coordinator that is down or has a full disk";
  } else if (!owns && !in_state(State::kUnassigned).empty()) {
    what = "to have a partition for this member, or to finish; other members have the partitions";
  }
  if (std::exchange(waiting_for_, what) == what) return;
  waiting_.reset();
  if (what != nullptr)
    waiting_.emplace(fmt::format("group '{}' {}", *group_.name, what),
                     consumer_.fully_assigned() ? Level::kRoutine : Level::kWarning);
}

Result<void> Subscription::add_partitions(const TopicInfo& topic,
                                          const std::vector<PartitionId>& chosen) {
  std::vector<ConsumedPartition*> added;
  const bool has_grown = !readers(topic.name).empty();
  for (const PartitionId partition : chosen) {
    ConsumedPartition*& p = index_[{topic.name, partition}];
    if (p != nullptr) continue;
    added.push_back(p = &partitions_.emplace_back(consumer_, topic, partition));
    p->original = !finder_.discovered();
    p->appeared = finder_.discovered() && (options_.include || has_grown);
    p->explicit_start =
        !finder_.discovered() && (start_is_given(options_, partition) || options_.scans_first());
    if (!group_.name) p->state = State::kAssigned;
  }
  TRY(resolve(added));
  TRY_ASSIGN(const auto id, consumer_.subscribe(topic, chosen));
  const std::lock_guard guard(mutex_);
  if (id) topic_ids_[topic.name] = *id;
  return {};
}

/// A first pass needs all partitions at once.
bool Subscription::may_defer() const {
  return options_.follow && !draining_ && (finder_.discovered() || !options_.scans_first());
}

void Subscription::note_unavailable(ConsumedPartition& p) {
  next_start_ms_ = steady_ms() + kMissingRetryMs;
  if (!std::exchange(p.deferred, true)) {
    p.stuck_at_ms = steady_ms() + kLeaderlessMs;
    reporter().event(
        p.name() +
        ": the partition has no leader at the moment; reading starts once one is elected");
  } else if (steady_ms() >= p.stuck_at_ms) {
    p.stuck_at_ms = INT64_MAX;
    reporter().warning(p.name() + ": the partition still has no leader, and is not being read");
  }
}

Result<void> Subscription::resolve(const std::vector<ConsumedPartition*>& partitions) {
  RangeQuery query;
  query.offsets = {group_.name ? !options_.follow : group_.commits() || group_.peeked, may_defer()};
  if (finder_.discovered()) query.began = began_;
  for (const bool explicit_start : {true, false}) {
    std::vector<PartitionReader*> some;
    for (ConsumedPartition* p : partitions)
      if (!p->resolved && p->explicit_start == explicit_start) some.push_back(p);
    query.from_log_start = !explicit_start;
    TRY(resolve_ranges(consumer_, options_, some, query));
  }
  if (group_.peeked) TRY(start_at_peeked(partitions));
  for (ConsumedPartition* p : partitions) {
    if (p->resolved) continue;
    p->resolved = p->fetcher->available;
    if (starts_from_end(options_, p->at().partition))
      p->start_counted_from = p->fetcher->high_watermark;
    if (draining_) p->end = p->fetcher->last_stable;
  }
  return {};
}

/// Makes the place where a member would begin an explicit start, as if -o had given it.
Result<void> Subscription::start_at_peeked(std::vector<ConsumedPartition*> partitions) {
  std::erase_if(partitions, [this](const ConsumedPartition* p) {
    return p->resolved || !p->fetcher->available || !p->original ||
           start_is_given(options_, p->at().partition);
  });
  PartitionOffsets at_reset_time;
  if (group_.reset_time && !partitions.empty()) {
    TRY_ASSIGN(at_reset_time,
               consumer_.offsets_for_time(fetchers_of(partitions), *group_.reset_time));
  }
  for (ConsumedPartition* p : partitions) {
    const auto found = peeked.find(p->at());
    p->explicit_start = false;
    TRY(choose_start(*p, found != peeked.end() ? std::optional(found->second) : std::nullopt,
                     at_reset_time));
    p->explicit_start = true;
  }
  return {};
}

Result<void> Subscription::check_deleted() {
  for (const std::string& topic : consumer_.deleted_topics(false))
    TRY(on_deleted(topic, topic_deleted(topic)));
  return {};
}

Result<void> Subscription::on_deleted(std::string topic, const Error& error) {
  if (!survives_deletion(topic)) return fail(error);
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
  if (draining_) {
    TRY(consumer_.poll());
  } else {
    TRY(finder_.poll());
  }
  TRY(poll_group());
  for (ConsumedPartition& p : partitions_)
    if (p.rewound && p.owned()) TRY(open(p, p.delivered));
  return check_deleted();
}

Result<void> Subscription::poll_group() {
  TRY_ASSIGN(const auto change, consumer_.poll_group());
  if (!change) return {};
  urgent_ = change->urgent;
  drop_lost(change->lost);
  for (const TopicPartition& at : change->assigned) {
    if (!index_.contains(at)) {  // the group has seen a new partition first
      TopicInfo grown = finder_.topics().at(at.topic);
      while (grown.partitions.back() < at.partition)
        grown.partitions.push_back(grown.partitions.back() + 1);
      TRY(finder_.add(grown));
    }
    index_.at(at)->state = State::kAssigned;
    next_start_ms_ = 0;
  }
  revoking_ = {change->revoking.begin(), change->revoking.end()};
  apply_revoking();
  if (waiting_) note_waiting();  // a busy member does not get to prepare_wait()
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
      consumer_.release({p.at()});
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
  if (!uncommitted.empty())
    reporter().warning(
        fmt::format("group '{}' rebalanced and reassigned {}; the last records printed are not "
                    "committed and will be delivered again",
                    *group_.name, fmt::join(uncommitted, ", ")));
  consumer_.release(lost);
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

Result<PartitionOffsets> Subscription::committed(const std::vector<ConsumedPartition*>& wanted,
                                                 bool stable) {
  if (group_.offsets_file)
    return read_offsets_file(posix_fs(), *group_.offsets_file, topic_ids_, file_witnesses_);
  if (!group_.name) return PartitionOffsets();
  std::vector<TopicPartition> names;
  for (const ConsumedPartition* p : wanted)
    names.push_back(p->at());
  TRY_ASSIGN(PartitionOffsets offsets, consumer_.committed(names, stable));
  note_commits(offsets);
  return offsets;
}

void Subscription::note_commits(const PartitionOffsets& offsets) {
  const std::lock_guard guard(mutex_);
  for (const auto& [at, offset] : offsets)
    with_commit_.insert(at);
}

/// False if the group has to be asked again, because it lacks an offset that it had.
bool Subscription::believes(const PartitionOffsets& offsets,
                            const std::vector<ConsumedPartition*>& assigned) {
  const std::int64_t now = steady_ms();
  const std::lock_guard guard(mutex_);
  for (ConsumedPartition* p : assigned) {
    const auto since = std::exchange(p->offset_missed_ms, std::nullopt).value_or(now);
    if (offsets.contains(p->at()) || !with_commit_.contains(p->at())) continue;
    if (now - since < kMissedOffsetMs) {
      p->offset_missed_ms = since;
      next_start_ms_ = now + kMissingRetryMs;
    } else {
      with_commit_.erase(p->at());
      reporter().warning(fmt::format(
          "{}: the committed offset is gone, so --reset decides where reading starts", p->name()));
    }
  }
  return next_start_ms_ <= now;
}

/// Sets the start.
Result<Start::Reason> Subscription::choose_start(ConsumedPartition& p,
                                                 std::optional<Offset> committed,
                                                 const PartitionOffsets& at_reset_time) {
  StartQuery query{std::nullopt, p.start_counted_from, committed, group_.reset};
  if (p.explicit_start) query.chosen = p.start;
  // Committed, so that the next owner of the partition does not apply --reset either.
  if (p.appeared && !committed) query.chosen = p.fetcher->log_start;
  if (at_reset_time.contains(p.at())) {
    query.latest = at_reset_time.at(p.at());
  } else if (group_.reset == ResetPolicy::kLatest && p.deferred) {
    TRY_ASSIGN(const auto then, consumer_.offsets_for_time({p.fetcher.get()}, began_));
    query.latest = then.at(p.at());
  }
  const auto& name = group_.name ? group_.name : group_.peeked;
  query.holder = name ? fmt::format("group '{}'", *name)
                      : fmt::format("'{}'", group_.offsets_file.value_or(""));
  if (group_.offsets_file) query.witness = file_witnesses_[p.at()];
  TRY_ASSIGN(const Start start, spool::choose_start(consumer_, *p.fetcher, query));
  p.start = start.offset;
  return start.reason;
}

void Subscription::report_created_outputs(const Starts& starts) {
  if (starts.empty() || created_outputs.empty()) return;
  const auto topics = std::exchange(created_outputs, {});
  const auto resumes = [this](const auto& s) {
    const ConsumedPartition& p = *s.first;
    if (s.second != Start::Reason::kCommitted || p.start == Offset(0) || !has_own_commit(p))
      return false;
    // At the log start, the user may have chosen to compute all that can still be computed.
    return p.start > p.fetcher->log_start || !undo || !undo->was_reset_to(p.at(), p.start);
  };
  if (!group_.name || std::ranges::none_of(starts, resumes)) return;
  for (const std::string& topic : topics)
    reporter().warning(
        fmt::format("topic '{}' had to be created, so it has no results for the records that group "
                    "'{}' has already committed",
                    topic, *group_.name),
        {"if it was deleted, restore it from a backup, or move the group back with reset-offsets"});
}

/// A start that the options give overrides the committed offset each time the command runs.
void Subscription::report_move(const Starts& starts, const PartitionOffsets& committed) const {
  std::int64_t skipped = 0;
  std::int64_t repeated = 0;
  for (const auto& [p, reason] : starts) {
    const auto before = committed.find(p->at());
    if (!p->explicit_start || reason != Start::Reason::kChosen || before == committed.end())
      continue;
    const Offset from =
        std::min(std::max(before->second, p->fetcher->log_start), p->fetcher->high_watermark);
    const Offset to = std::min(p->start, p->fetcher->high_watermark);
    if (to < from && repeated == 0 && on_rewind) on_rewind(p->at().topic);
    (to > from ? skipped : repeated) += std::abs(to - from);
  }
  std::vector<std::string> effects;
  for (const auto& [count, verb] : {std::pair(skipped, "skipped"), std::pair(repeated, "repeated")})
    if (count > 0)
      effects.push_back(
          fmt::format("{} record{} {}", human_count(count), count == 1 ? " is" : "s are", verb));
  if (effects.empty()) return;
  reporter().event(
      fmt::format("moving {}: {}",
                  undo ? fmt::format("group '{}'", *group_.name)
                       : fmt::format("the offsets in '{}'", group_.offsets_file.value_or("")),
                  fmt::join(effects, " and ")),
      {"to start there only when nothing is committed, use --reset",
       // Results that this run commits change the state, which no undo restores.
       undo && !group_.state ? "to move it back, run: " +
                                   spool_command(fmt::format("reset-offsets -g {} --undo --execute",
                                                             shell_word(*group_.name)))
                             : ""});
}

/// --reset is meant for a new group. In a topic that the group has begun, a partition without a
/// commit was added later or not reached, and its records may still be wanted.
void Subscription::report_uncommitted(const Starts& starts, const PartitionOffsets& committed) {
  std::map<std::string, std::vector<const ConsumedPartition*>> by_topic;
  for (const auto& [p, reason] : starts)
    if (reason == Start::Reason::kLatest && !committed.contains(p->at()) && !p->uncommitted &&
        p->start > p->fetcher->log_start)
      by_topic[p->at().topic].push_back(p);
  if (by_topic.empty()) return;
  // Other members, or nobody, may have the partitions with commits.
  std::vector<ConsumedPartition*> all;
  for (ConsumedPartition& p : partitions_)
    if (by_topic.contains(p.at().topic)) all.push_back(&p);
  const auto known = this->committed(all, false).value_or(committed);
  for (const auto& [topic, skipping] : by_topic) {
    const auto begun = known.lower_bound({topic, PartitionId(0)});
    if (begun == known.end() || begun->first.topic != topic) continue;
    std::int64_t skipped = 0;
    std::vector<std::int32_t> numbers;
    for (const ConsumedPartition* p : skipping) {
      skipped += p->start - p->fetcher->log_start;
      numbers.push_back(p->at().partition.value());
    }
    reporter().warning(fmt::format(
        "topic '{}' has committed offsets, but none for partition{} {}, so --reset skips {} "
        "record{} there",
        topic, numbers.size() == 1 ? "" : "s", fmt::join(numbers, ","), human_count(skipped),
        skipped == 1 ? "" : "s"));
  }
}

Result<void> Subscription::record_undo(const Starts& starts, const PartitionOffsets& committed) {
  OffsetsBefore before;
  PartitionOffsets chosen;
  for (const auto& [p, reason] : starts) {
    if (!p->explicit_start || reason != Start::Reason::kChosen) continue;
    chosen[p->at()] = p->start;
    OffsetBefore& entry = before[p->at()];
    if (committed.contains(p->at())) entry.offset = committed.at(p->at());
    if (topic_ids_.contains(p->at().topic)) entry.topic_id = topic_ids_.at(p->at().topic);
  }
  return undo->record(before, chosen);
}

bool Subscription::has_assigned() const {
  return std::ranges::any_of(partitions_,
                             [](const auto& p) { return p.state == State::kAssigned; });
}

Result<void> Subscription::start_assigned(const std::function<Result<void>()>& prepare) {
  if (steady_ms() < next_start_ms_) return {};
  auto started = prepare();
  if (started) started = try_start_assigned();
  if (started || by_id_.empty() || !outlasts(started.error())) return started;
  next_start_ms_ = steady_ms() + kMissingRetryMs;
  return {};
}

/// The group follows the program's store, so they differ only after a kill, a reset or a mistake.
Result<void> Subscription::report_own_offset(ConsumedPartition& p, const PartitionOffsets& own,
                                             const PartitionOffsets& committed) {
  if (p.explicit_start || !group_.commits()) return {};
  const Offset oldest = p.fetcher->log_start;
  const Offset ours = committed.contains(p.at()) ? committed.at(p.at()) : oldest;
  if (!own.contains(p.at())) {
    if (ours > oldest && has_own_commit(p))
      reporter().warning(
          fmt::format("--offsets-from has no line for {}, which continues at the group's offset {}",
                      p.name(), ours.value()),
          {"to load an empty store, stop this job, empty the store again, and then reset the "
           "group"});
    return {};
  }
  const Offset theirs = own.at(p.at());
  // A job commits its start before it stores anything, and a topic's offsets are deleted with it.
  if (!committed.contains(p.at()))
    return consumer_.options.lose(
        p.name(), oldest, theirs,
        fmt::format("--offsets-from skips to offset {} of {}, which the group has never "
                    "read; if the topic was recreated, that position is of the old one",
                    theirs.value(), p.name()));
  TRY_ASSIGN(Restores restored,
             theirs > ours ? restores(finder_.topics().at(p.at().topic)) : Restores());
  for (RestoredEnds& restore : restored) {
    const Offset end = restore.ends[p.at().partition];
    if (ours > end || theirs <= end) continue;
    const std::string why = fmt::format(
        "--offsets-from skips to offset {0} of {1}, which was restored up to {2}; if that position "
        "is from before the restore, change it to {2}",
        theirs.value(), p.name(), end.value());
    auto accepted = consumer_.options.lose(p.name(), end, theirs, why);
    if (!accepted) accepted.error().context = why;  // nothing was deleted
    return accepted;
  }
  if (theirs > ours)
    reporter().event(fmt::format("--offsets-from moves {} from the group's offset {} to {}",
                                 p.name(), ours.value(), theirs.value()),
                     {"to read records again after a reset, change the stored position too"});
  p.overridden = ours;
  return {};
}

/// Not at the start, because the group is also ahead after markers and filtered records.
void Subscription::report_return(ConsumedPartition& p) {
  reporter().report(
      {group_.dead_letter ? Level::kWarning : Level::kEvent,
       fmt::format("--offsets-from returns {} from offset {} to {}", p.name(),
                   std::exchange(p.overridden, Offset()).value(), p.start.value()),
       {group_.dead_letter
            ? "a record in between that fails again is dead-lettered again"
            : "the stored position overrides that of the group, also after a reset"}});
}

Result<void> Subscription::try_start_assigned() {
  const auto assigned = in_state(State::kAssigned);
  TRY_ASSIGN(auto own, own_offsets ? own_offsets() : std::optional(PartitionOffsets()));
  if (!own) return {};
  TRY_ASSIGN(auto offsets, committed(assigned, true));
  if (!believes(offsets, assigned)) return {};
  if (check_without_offsets) {
    std::vector<TopicPartition> missing;
    for (const ConsumedPartition* p : assigned)
      if (!offsets.contains(p->at())) missing.push_back(p->at());
    TRY(check_without_offsets(missing));
  }
  const PartitionOffsets of_group = own_offsets ? offsets : PartitionOffsets();
  for (const auto& [at, offset] : *own)
    offsets[at] = offset;
  if (std::ranges::any_of(offsets, [](const auto& saved) { return saved.second > Offset(0); }))
    reporter().note(JobFact::kHasSavedPosition);
  for (ConsumedPartition* p : assigned)
    if (!p->resolved) note_unavailable(*p);
  TRY(resolve(assigned));
  // Other members may have committed beyond the end that this process saw first.
  if (group_.name)
    TRY(consumer_.load_offsets(
        fetchers_of(assigned),
        {options_.follow || group_.reset == ResetPolicy::kLatest, may_defer()}));
  PartitionOffsets at_reset_time;
  if (group_.reset_time) {
    std::vector<Fetcher*> available = fetchers_of(assigned);
    std::erase_if(available, [](const Fetcher* f) { return !f->available; });
    TRY_ASSIGN(at_reset_time, consumer_.offsets_for_time(available, *group_.reset_time));
  }
  Starts starts;
  for (ConsumedPartition* p : assigned) {
    if (!p->resolved || !p->fetcher->available) {
      note_unavailable(*p);
      continue;
    }
    if (own->contains(p->at()) && own->at(p->at()) > p->fetcher->high_watermark &&
        !p->explicit_start)
      return fail(
          Errc::kOutOfRange,
          fmt::format("--offsets-from has offset {} for {}, which ends at {}",
                      own->at(p->at()).value(), p->name(), p->fetcher->high_watermark.value()),
          {"if the topic was recreated or has lost records, correct the stored position"});
    if (own_offsets) TRY(report_own_offset(*p, *own, of_group));
    std::optional<Offset> offset = p->uncommitted;
    if (!offset && offsets.contains(p->at())) offset = offsets.at(p->at());
    TRY_ASSIGN(const Start::Reason reason, choose_start(*p, offset, at_reset_time));
    starts.emplace_back(p, reason);
  }
  if (observer != nullptr && !starts.empty()) {
    std::vector<ConsumedPartition*> started;
    for (const auto& [p, reason] : starts)
      started.push_back(p);
    TRY(observer->assigned(started));
  }
  if (undo) TRY(record_undo(starts, offsets));
  if (group_.rule() != CommitRule::kNever) report_move(starts, offsets);
  report_uncommitted(starts, offsets);
  report_created_outputs(starts);
  for (const auto& [p, reason] : starts) {
    p->explicit_start = false;
    p->stuck_at_ms = INT64_MAX;
    {
      const std::lock_guard guard(mutex_);
      p->id = static_cast<int>(by_id_.size());
      by_id_.push_back(p->at());
    }
    p->state = State::kReading;
    p->delivered = p->processed = p->start;
    p->first_start = offsets.contains(p->at()) ? std::nullopt : std::optional(p->start);
    const bool passed_loss = reason == Start::Reason::kCommitted && offsets.contains(p->at()) &&
                             p->start > offsets.at(p->at());
    // These are committed even if no record follows.
    if (reason == Start::Reason::kChosen || reason == Start::Reason::kLatest || passed_loss ||
        own_offsets)
      committer_.done(p->id, p->start);
    TRY(open(*p, p->start));
  }
  return own_offsets ? committer_.commit_now() : Result<void>();
}

Result<void> Subscription::stop_following() {
  draining_ = true;
  next_start_ms_ = 0;
  for (const std::string& topic : consumer_.deleted_topics(true))
    TRY(on_deleted(topic, topic_deleted(topic)));
  TRY(finder_.discover(true));
  std::vector<PartitionReader*> all;
  for (ConsumedPartition& p : partitions_)
    all.push_back(&p);
  TRY(consumer_.load_offsets(fetchers_of(all), {true, false}));
  for (PartitionReader* reader : all) {
    reader->end = reader->fetcher->last_stable;
    reader->fetcher->ready = true;
  }
  return {};
}

Result<bool> Subscription::exhausted() {
  for (const ConsumedPartition& p : partitions_)
    if (p.state != State::kUnassigned && (p.state != State::kReading || !p.finished || p.rewound))
      return false;
  if ((finder_.named_topic_missing() || finder_.topics().empty()) && !draining_) return false;
  const auto others = in_state(State::kUnassigned);
  if (others.empty()) return true;
  if (draining_) return consumer_.fully_assigned();
  for (const ConsumedPartition* p : others)
    if (options_.follow && !end_is_given(options_, p->at().partition)) return false;
  // Without commits, members cannot see each other's progress.
  if (group_.commit == CommitRule::kNever) return consumer_.fully_assigned();
  if (steady_ms() < next_others_ms_) return false;
  next_others_ms_ = steady_ms() + kOthersPollMs;
  return others_finished(others);
}

/// On a cluster no commit passes a tail that compaction has emptied, so members that wait for each
/// other's commits must look for themselves.
bool Subscription::only_empty_tail_is_left(ConsumedPartition& p, Offset committed) {
  if (p.others.committed != committed || !consumer_.fully_assigned())
    p.others = {committed, steady_ms()};
  const TopicInfo& topic = finder_.topics().at(p.at().topic);
  if (p.others.at_end || topic.dense || steady_ms() - p.others.since_ms < kOthersStallMs)
    return p.others.at_end.value_or(false);
  PartitionReader rest(consumer_, topic, p.at().partition);
  rest.end = p.limit();
  p.others.since_ms = steady_ms();
  // A failure is for the partition's owner to report.
  if (!consumer_.load_offsets({rest.fetcher.get()}, {.last_stable = true}) ||
      !rest.open(std::max(committed, rest.fetcher->log_start), Access::kScan, 1))
    return false;
  if (const auto found = rest.finished ? Result<bool>(false) : rest.next())
    p.others.at_end = !*found;
  return p.others.at_end.value_or(false);
}

Result<bool> Subscription::others_finished(const std::vector<ConsumedPartition*>& others) {
  for (ConsumedPartition* p : others) {
    // The user wants this process to read it again, whatever the group has committed.
    if (p->explicit_start && !consumer_.fully_assigned()) return false;
    if (p->explicit_start && options_.partitions) return false;
    if (p->limit() != kNoLimit) continue;
    const Offset start = p->start;
    TRY(resolve_ranges(consumer_, options_, {p}, {{true, true}, true}));
    p->start = start;
    if (p->limit() == kNoLimit) return false;
  }
  TRY(committer_.commit_now(Extent::kPrinted));  // the other members wait for this one, too
  TRY_ASSIGN(const auto offsets, committed(others, false));
  std::vector<ConsumedPartition*> unread;
  for (ConsumedPartition* p : others)
    if (const Offset done = offsets.contains(p->at()) ? offsets.at(p->at()) : Offset(0);
        (!offsets.contains(p->at()) || done < p->limit()) && !only_empty_tail_is_left(*p, done))
      unread.push_back(p);
  if (unread.empty()) return true;
  // Nothing is committed for a partition that has nothing to read, except by --reset.
  if (group_.reset != ResetPolicy::kEarliest && !consumer_.fully_assigned()) return false;
  TRY(consumer_.load_offsets(fetchers_of(unread), {false, true}));
  return std::ranges::all_of(unread, [&](const ConsumedPartition* p) {
    // Records that were deleted after a commit are a loss, which the partition's owner reports.
    // A cluster shows no commits until this member has joined.
    return p->fetcher->log_start >= p->limit() &&
           (p->fetcher->log_start == Offset(0) || consumer_.fully_assigned());
  });
}

void Subscription::prepare_wait(WaitSet& wait) {
  finder_.prepare_wait(wait);
  if (has_assigned()) wait.at_most(kMissingRetryMs);
  if (std::ranges::any_of(partitions_, [](const auto& p) { return p.rewound && p.owned(); }))
    wait.at_most(0);
  if (!group_.name) return;
  note_waiting();
  if (!options_.follow || next_others_ms_ > steady_ms()) wait.at_most(kOthersPollMs);
  if (!in_state(State::kRevoking).empty()) wait.at_most(Committer::kPipeTickMs);
}

void Subscription::consume_skipped(ConsumedPartition& p) {
  if (!group_.commits() || !p.caught_up || p.position() <= p.start) return;
  if (group_.commit != CommitRule::kReported) {
    committer_.mark_skipped(p.id, p.position());
  } else if (!p.in_flight()) {
    committer_.done(p.id, p.position());
  }
}

Result<void> Subscription::commit(const std::vector<LaneCommit>& commits, Producer* transaction,
                                  const std::string& metadata) {
  PartitionOffsets offsets;
  Consumer::CommitTarget target{transaction};
  CommitNote note{group_.other_outputs, group_.dead_letter, group_.state, SystemClock().now()};
  if (group_.to) note.targets.insert(*group_.to);
  target.metadata = note.text(metadata);
  if (observer != nullptr && !observer->word().empty()) target.metadata += " " + observer->word();
  {
    const std::lock_guard guard(mutex_);
    for (const LaneCommit& c : commits)
      offsets[by_id_[static_cast<std::size_t>(c.lane)]] = c.next;
    if (group_.offsets_file)
      target.store = [this, ids = topic_ids_](const PartitionOffsets& changes) {
        OffsetWitnesses witnesses;
        for (const auto& [at, offset] : changes)
          witnesses[at] = consumer_.witness(at, offset);
        return update_offsets_file(posix_fs(), *group_.offsets_file, changes, ids, witnesses);
      };
  }
  if (group_.offsets_file && group_.name) {
    TRY_ASSIGN(const std::string file, name_of_file(posix_fs(), *group_.offsets_file));
    target.store_lock = "offsets-file " + file;
  }
  while (!offsets.empty()) {
    auto done = consumer_.commit(offsets, target);
    if (done) in_outage_ = false;
    if (done) note_commits(offsets);
    if (done && undo) undo->committed(offsets);
    if (done && observer != nullptr) observer->committed(offsets);
    if (!done && transaction == nullptr && outlasts(done.error()))
      return fail(Errc::kRebalancing, done.error().context);
    if (done || done.error().code != Errc::kDeleted || transaction != nullptr) return done;
    const auto deleted = consumer_.deleted_topics(false);
    if (std::erase_if(offsets, [&](const auto& o) { return deleted.contains(o.first.topic); }) == 0)
      return done;
  }
  return {};
}

}  // namespace spool
