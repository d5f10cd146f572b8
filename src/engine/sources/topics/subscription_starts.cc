/// The part of Subscription that chooses where assigned partitions start, and reports surprises.

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/commit_note.h"
#include "backend/signals.h"
#include "backend/store_mark.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "engine/options/field_notice.h"
#include "engine/sources/topics/read_range.h"
#include "engine/sources/topics/start_rules.h"
#include "engine/sources/topics/subscription.h"
#include "format/human_numbers.h"
#include "io/posix_fs.h"
#include "runtime/engine_context.h"

namespace spool {
namespace {

/// A partition that has no leader for this long gets a warning. An election takes less time.
constexpr int kLeaderlessMs = 30'000;
/// A coordinator that has just started may deny a committed offset for a moment.
constexpr int kMissedOffsetMs = 5000;

/// Returns the key mismatch of a commit, unless the job now writes to other topics.
KeyMismatch key_mismatch_of_targets(const CommitNote& note, const JobOptions& job) {
  const auto is_noted = [&](const std::string& target) { return note.targets.contains(target); };
  // A commit whose metadata was too large names no targets.
  const bool applies = note.targets.empty() || std::ranges::any_of(job.targets(), is_noted);
  return applies ? note.key_mismatch : KeyMismatch::kNone;
}

/// Fails if --offsets-from would skip records of a partition in which the group has no offset. A
/// job commits its start before it stores anything, and a topic's offsets are deleted with it. So
/// such a position may belong to an earlier topic of that name.
Result<void> check_positions_belong(const JobOptions& job,
                                    const std::vector<ConsumedPartition*>& assigned,
                                    const PartitionOffsets& external,
                                    const PartitionOffsets& committed) {
  std::string first;
  std::vector<std::string> rows;
  for (const ConsumedPartition* p : assigned) {
    const auto position = external.find(p->at());
    if (position == external.end() || committed.contains(p->at()) || !p->resolved ||
        !p->fetcher->available || position->second <= p->fetcher->log_start)
      continue;
    const std::int64_t offset = position->second.value();
    if (first.empty()) first = fmt::format("offset {} of {}", offset, p->name());
    rows.push_back(fmt::format("{},{},{}", p->at().topic, p->at().partition.value(), offset));
  }
  if (rows.empty()) return {};
  const std::string keeping =
      job.offsets_file
          ? fmt::format("write the output of that command to {}", offsets_holder(job))
          : fmt::format("run: printf '%s\\n' {} | {}", fmt::join(rows, " "),
                        spool_command(fmt::format("reset-offsets -g {} --from-file - --execute",
                                                  shell_word(*job.name))));
  return fail(Errc::kConflict,
              fmt::format("--offsets-from skips to {}, which {} has never read", first,
                          job.offsets_file ? "the job" : "the group"),
              {"if the topic was recreated, start over: delete its positions where the command of "
               "--offsets-from reads them, and run again",
               "if the positions belong to this topic, keep them; " + keeping});
}

}  // namespace

/// Returns the saved offsets, from --offsets-file or else from the group.
Result<PartitionOffsets> Subscription::committed(const std::vector<ConsumedPartition*>& wanted,
                                                 bool stable) {
  if (group_.offsets_file) {
    TRY_ASSIGN(file_, read_offsets_file(posix_fs(), *group_.offsets_file, topic_ids_));
    for (const auto& [at, offset] : file_.offsets)
      TRY(check_saved_period(at, file_.notes[at.topic].job));
    return file_.offsets;
  }
  if (!group_.name) return PartitionOffsets();
  std::vector<TopicPartition> names;
  for (const ConsumedPartition* p : wanted)
    names.push_back(p->at());
  TRY_ASSIGN(PartitionOffsets offsets, consumer_.committed(names, stable));
  for (const auto& [at, offset] : offsets) {
    const std::string metadata = consumer_.fetched_metadata(at);
    TRY(check_not_rebuilding(*group_.name, metadata));
    TRY(check_not_held(*group_.name, at.topic, metadata));
    const CommitNote note = CommitNote::parse(metadata);
    TRY(check_saved_period(at, note.job));
    key_mismatch = std::max(key_mismatch.load(), key_mismatch_of_targets(note, group_));
    const std::lock_guard guard(mutex_);
    stage_mark_.inherit(metadata, group_.to_patterns);
  }
  remember_commits(offsets);
  return offsets;
}

Result<void> Subscription::check_saved_period(const TopicPartition& at,
                                              const JobDefinition& saved) const {
  return finder_.topics().contains(at.topic) ? check_period(options_, at.topic, saved)
                                             : Result<void>();
}

/// Sets `offsets_before_`. Only a start option makes it run the command of --offsets-from.
Result<void> Subscription::load_offsets_before() {
  if (group_.offsets_file) {
    TRY_ASSIGN(offsets_before_, committed({}, true));
  } else {
    for (const auto& [at, entry] : group_before.offsets) {
      const CommitNote note = CommitNote::parse(entry.metadata);
      TRY(check_saved_period(at, note.job));
      key_mismatch = std::max(key_mismatch.load(), key_mismatch_of_targets(note, group_));
      offsets_before_[at] = entry.offset;
    }
  }
  if (!external_offsets || !options_.has_start()) return {};
  for (; pending_signal() == 0; wait_for({}, kMissingRetryMs)) {
    TRY_ASSIGN(const auto external, external_offsets());
    if (!external) continue;
    for (const auto& [at, offset] : *external)
      offsets_before_[at] = offset;
    return {};
  }
  return fail(Errc::kCancelled, "cancelled");
}

/// Sets ConsumedPartition::explicit_start for the partitions that exist when the command begins.
void Subscription::plan_starts() {
  const StartRule rule(options_, offsets_before_);
  bool ignores_start = false;
  for (ConsumedPartition& p : partitions_) {
    const bool is_given = start_is_given(options_, p.at().partition);
    p.explicit_start = options_.keeps_position ? rule.applies_to(p.at()) : is_given;
    ignores_start = ignores_start || (is_given && !p.explicit_start);
    // A first scan moves the starts. For a group's preview, start_at_peeked() allows for that.
    if (options_.scans_first() && !group_.peeked) p.explicit_start = true;
  }
  if (ignores_start && !options_.period) report_ignored_start(group_, reporter());
}

/// Only a group's member looks up the ends again when it gets its partitions.
Result<void> Subscription::note_first_ends(const std::vector<ConsumedPartition*>& partitions) {
  if (!group_.name || group_.reset != ResetPolicy::kLatest) return {};
  TRY(consumer_.load_offsets(fetchers_of(partitions), {true, may_defer()}));
  for (ConsumedPartition* p : partitions)
    if (p->fetcher->available) p->first_end = p->fetcher->last_stable;
  return {};
}

void Subscription::remember_commits(const PartitionOffsets& offsets) {
  const std::lock_guard guard(mutex_);
  for (const auto& [at, offset] : offsets)
    with_commit_.insert(at);
}

/// Returns false if the group has to be asked again, because it lacks an offset that it had.
bool Subscription::has_known_commits(const PartitionOffsets& offsets,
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

/// Sets the partition's start, and returns the reason for it.
Result<Start::Reason> Subscription::choose_start(ConsumedPartition& p,
                                                 std::optional<Offset> committed,
                                                 const PartitionOffsets& at_reset_time) {
  StartQuery query{.committed = committed, .reset = group_.reset, .holder = offsets_holder(group_)};
  // A chosen start is committed, so the next owner of the partition does not apply --reset either.
  if (!committed) {
    if (p.explicit_start) p.given_start = p.start;
    const bool missed_start = options_.keeps_position && p.arrival == Arrival::kAtStart &&
                              start_is_given(options_, p.at().partition);
    query.chosen = p.given_start;
    if (!query.chosen && (missed_start || p.arrival == Arrival::kAdded))
      query.chosen = p.fetcher->log_start;
  }
  const auto first_end = std::exchange(p.first_end, std::nullopt);
  // What was deleted beyond the end of the range is no loss. The position stays within the range,
  // so that a run with a later end reports the rest.
  if (const auto from = committed ? committed : query.chosen;
      from && std::max(*from, p.until) < p.fetcher->log_start &&
      (*from >= p.until || group_.reset != ResetPolicy::kError)) {
    TRY(retained_from(consumer_, *p.fetcher, *from, p.until));
    p.start = std::max(*from, p.until);
    return committed ? Start::Reason::kCommitted : Start::Reason::kChosen;
  }
  if (at_reset_time.contains(p.at())) {
    query.latest = at_reset_time.at(p.at());
  } else if (first_end && !committed) {
    query.latest = std::min(*first_end, p.fetcher->last_stable);
  } else if (group_.reset == ResetPolicy::kLatest && p.deferred) {
    TRY_ASSIGN(const auto then, consumer_.offsets_for_time({p.fetcher.get()}, began_));
    query.latest = then.at(p.at());
  }
  if (group_.offsets_file) query.witness = file_.witnesses[p.at()];
  TRY_ASSIGN(const Start start, spool::choose_start(consumer_, *p.fetcher, query));
  p.start = start.offset;
  return start.reason;
}

/// The first offset stays unknown if the job has results from before its commits said so.
void Subscription::note_first_offset(const ConsumedPartition& p, bool has_commit,
                                     bool has_position) {
  const std::string metadata = has_commit ? consumer_.fetched_metadata(p.at()) : "";
  const CommitNote note = CommitNote::parse(metadata);
  StageMark last = StageMark::parse(metadata);
  const std::lock_guard guard(mutex_);
  if (stage_mark_.group.empty()) return;
  // A reset may have placed a new group, or a deleted one whose state goes on.
  if (note.targets.empty() && note.store.empty() && !has_position && !(has_commit && group_.state))
    last.first = p.start;
  const auto id = stage_mark_.inputs.find(p.at().topic);
  if (id != stage_mark_.inputs.end() && has_other_id(last.inputs, id->first, id->second))
    last.first.reset();  // `replay --groups` has copied the commit from another log.
  first_offsets_[p.at()] = std::min(last.first, std::optional(p.start));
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
  // The partitions with commits may be unassigned, or belong to other members.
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

Result<void> Subscription::record_assignment(const Starts& starts,
                                             const PartitionOffsets& committed) {
  OffsetsBefore before;
  PartitionOffsets chosen;
  for (const auto& [at, offset] : committed)
    before[at] = {offset, {}, restorable_metadata(consumer_.fetched_metadata(at))};
  for (const auto& [p, reason] : starts) {
    before.try_emplace(p->at());
    if (p->explicit_start && reason == Start::Reason::kChosen) chosen[p->at()] = p->start;
  }
  for (auto& [at, entry] : before)
    if (topic_ids_.contains(at.topic)) entry.topic_id = topic_ids_.at(at.topic);
  return move_recorder->assigned(before, chosen);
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

/// Compares a position of --offsets-from with the group's offset, and reports a gap as a loss or an
/// event. The group follows the program's store, so they differ only after a kill, a reset or a
/// mistake.
Result<void> Subscription::check_external_offset(ConsumedPartition& p,
                                                 const PartitionOffsets& external,
                                                 const PartitionOffsets& committed) {
  if (!group_.commits()) return {};
  const Offset oldest = p.fetcher->log_start;
  const Offset group_offset = committed.contains(p.at()) ? committed.at(p.at()) : oldest;
  if (!external.contains(p.at())) {
    if (group_offset > oldest && has_own_commit(p))
      reporter().warning(
          fmt::format("--offsets-from has no line for {}, which continues at the group's offset {}",
                      p.name(), group_offset.value()),
          {"to load an empty store, stop this job, empty the store again, and then reset the "
           "group"});
    return {};
  }
  const Offset external_offset = external.at(p.at());
  if (!committed.contains(p.at())) return {};  // check_positions_belong() judges it.
  TRY_ASSIGN(Restores restored, external_offset > group_offset
                                    ? restores(finder_.topics().at(p.at().topic))
                                    : Restores());
  for (RestoredEnds& restore : restored) {
    const Offset end = restore.ends[p.at().partition];
    if (group_offset > end || external_offset <= end) continue;
    const std::string why = fmt::format(
        "--offsets-from skips to offset {0} of {1}, which was restored up to {2}; if that position "
        "is from before the restore, change it to {2}",
        external_offset.value(), p.name(), end.value());
    auto accepted = consumer_.options.lose(p.name(), end, external_offset, why);
    if (!accepted) accepted.error().context = why;  // Nothing was deleted.
    return accepted;
  }
  if (external_offset > group_offset)
    reporter().event(fmt::format("--offsets-from moves {} from the group's offset {} to {}",
                                 p.name(), group_offset.value(), external_offset.value()),
                     {"to read records again after a reset, change the stored position too"});
  p.overridden = group_offset;
  return {};
}

/// This cannot be reported at the start, because markers and filtered records also put the group
/// ahead of the program's store.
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
  TRY_ASSIGN(auto external,
             external_offsets ? external_offsets() : std::optional(PartitionOffsets()));
  if (!external) return {};
  TRY_ASSIGN(auto offsets, committed(assigned, true));
  if (!has_known_commits(offsets, assigned)) return {};
  if (group_guard && by_id_.empty()) {
    group_guard->update(offsets);
    TRY(check_guard(assigned));
  }
  if (check_without_offsets) {
    std::vector<TopicPartition> missing;
    for (const ConsumedPartition* p : assigned)
      if (!offsets.contains(p->at())) missing.push_back(p->at());
    TRY(check_without_offsets(missing));
  }
  if (options_.schemas.any())
    for (const auto& [at, offset] : offsets)
      options_.schema_ids->remember(
          group_.offsets_file ? file_.notes[at.topic].job.avro_ids
                              : CommitNote::parse(consumer_.fetched_metadata(at)).job.avro_ids);
  if (group_.name && notice != nullptr)
    for (const auto& [at, offset] : offsets)
      notice->remember_saved_hash(CommitNote::parse(consumer_.fetched_metadata(at)).expressions);
  const PartitionOffsets of_group = external_offsets ? offsets : PartitionOffsets();
  for (const auto& [at, offset] : *external)
    if (!group_.has_store() || !offsets.contains(at) ||
        !metadata_value(consumer_.fetched_metadata(at), kStoreWord).empty())
      offsets[at] = offset;
  if (std::ranges::any_of(offsets, [](const auto& saved) { return saved.second > Offset(0); }))
    reporter().note(JobFact::kHasSavedPosition);
  for (ConsumedPartition* p : assigned)
    if (!p->resolved) defer_start(*p);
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
      defer_start(*p);
      continue;
    }
    // The positions of a table or folder are checked by `observer`.
    if (!group_.has_store() && external->contains(p->at()) &&
        external->at(p->at()) > p->fetcher->high_watermark)
      return fail(
          Errc::kOutOfRange,
          fmt::format("--offsets-from has offset {} for {}, which ends at {}",
                      external->at(p->at()).value(), p->name(), p->fetcher->high_watermark.value()),
          {"if the topic was recreated or has lost records, correct the stored position"});
    if (external_offsets && !group_.has_store())
      TRY(check_external_offset(*p, *external, of_group));
    std::optional<Offset> offset = p->uncommitted;
    if (!offset && offsets.contains(p->at())) offset = offsets.at(p->at());
    if (group_.has_store() && of_group.contains(p->at())) p->overridden = of_group.at(p->at());
    if (offset && group_.has_store() && external->contains(p->at()))
      offset = std::min(*offset, p->fetcher->high_watermark);
    TRY_ASSIGN(const Start::Reason reason, choose_start(*p, offset, at_reset_time));
    starts.emplace_back(p, reason);
    note_first_offset(*p, (external_offsets ? of_group : offsets).contains(p->at()),
                      external->contains(p->at()));
  }
  if (external_offsets && !group_.has_store() && group_.commits())
    TRY(check_positions_belong(group_, assigned, *external, of_group));
  if (observer != nullptr && !starts.empty()) {
    std::vector<ConsumedPartition*> started;
    for (const auto& [p, reason] : starts)
      started.push_back(p);
    TRY(observer->assigned(started));
  }
  if (move_recorder) TRY(record_assignment(starts, external_offsets ? of_group : offsets));
  report_uncommitted(starts, offsets);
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
    // A position of --offsets-from lags the group's by filtered records, whose deletion is no loss.
    const PartitionOffsets& saved = external_offsets ? of_group : offsets;
    const bool skipped_loss = reason == Start::Reason::kCommitted && offsets.contains(p->at()) &&
                              p->start > offsets.at(p->at()) &&
                              (!saved.contains(p->at()) || saved.at(p->at()) < p->start);
    if (skipped_loss) consumer_.options.on_overtaken();
    // A start is committed even if no record follows. Otherwise the group would have no lag there,
    // and records that are deleted before the next run would not count as lost.
    if (reason != Start::Reason::kCommitted || skipped_loss || external_offsets ||
        group_.takes_over)
      committer_.done(p->id, p->start);
    TRY(open(*p, p->start));
  }
  return external_offsets ? committer_.commit_now() : Result<void>();
}

/// Returns whether a partition without a leader may start later. The first scan of options such as
/// -n and --last needs all partitions at once.
bool Subscription::may_defer() const {
  return follow_end_.follows() && (has_planned_ || !options_.scans_first());
}

/// Schedules another attempt to start a partition that has no leader, and reports the wait.
void Subscription::defer_start(ConsumedPartition& p) {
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

/// Looks up the range of each partition that has none yet. One without a leader stays unresolved.
Result<void> Subscription::resolve(const std::vector<ConsumedPartition*>& partitions) {
  RangeQuery query;
  query.offsets = {group_.name ? !options_.follow : group_.commits() || group_.peeked, may_defer()};
  if (has_planned_) query.began = began_;
  query.is_committed = options_.keeps_position;
  for (const bool explicit_start : {true, false}) {
    std::vector<PartitionReader*> some;
    for (ConsumedPartition* p : partitions)
      if (!p->resolved && p->explicit_start == explicit_start) some.push_back(p);
    query.from_log_start = !explicit_start;
    query.needs_start_in_log = explicit_start && options_.keeps_position && !has_planned_;
    TRY(resolve_ranges(consumer_, options_, some, query));
  }
  for (const ConsumedPartition* p : partitions)
    if (options_.keeps_position && p->explicit_start && !p->resolved && p->fetcher->available &&
        has_closed_range(options_, p->at().partition))
      TRY(check_closed_range(options_, offsets_before_, *p, reporter()));
  if (group_.peeked) TRY(start_at_peeked(partitions));
  for (ConsumedPartition* p : partitions) {
    if (p->resolved) continue;
    p->resolved = p->fetcher->available;
    if (follow_end_.has_passed()) p->end = p->fetcher->last_stable;
  }
  return {};
}

/// Starts each partition for --peek where a member of the group would, as if -o gave that offset.
Result<void> Subscription::start_at_peeked(std::vector<ConsumedPartition*> partitions) {
  std::erase_if(partitions, [this](const ConsumedPartition* p) {
    const bool needs_start = !p->resolved && p->fetcher->available;
    const bool has_own_start = start_is_given(options_, p->at().partition) &&
                               !options_.keeps_position && !options_.filters_unread;
    return !needs_start || p->arrival != Arrival::kAtStart || has_own_start;
  });
  PartitionOffsets at_reset_time;
  if (group_.reset_time && !partitions.empty()) {
    TRY_ASSIGN(at_reset_time,
               consumer_.offsets_for_time(fetchers_of(partitions), *group_.reset_time));
  }
  for (ConsumedPartition* p : partitions) {
    const auto found = offsets_before_.find(p->at());
    const Offset range_start = p->start;
    if (!options_.keeps_position) p->explicit_start = false;
    TRY(choose_start(*p,
                     found != offsets_before_.end() ? std::optional(found->second) : std::nullopt,
                     at_reset_time));
    // --during selects among the unread records.
    if (options_.filters_unread) p->start = std::max(p->start, range_start);
    p->explicit_start = true;
  }
  return {};
}

}  // namespace spool
