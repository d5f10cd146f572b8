#include "engine/replay/verbatim_run.h"

#include <algorithm>

#include <fmt/format.h>

#include "engine/backup/closing.h"
#include "engine/replay/copied_offsets.h"
#include "engine/replay/provisional_markers.h"
#include "engine/sources/topics/compaction_race_check.h"

namespace spool {
namespace {

/// Stored batches are not announced, so the ends of the logs are polled.
constexpr std::int64_t kVerbatimPollMs = 200;

}  // namespace

bool concerns_one_topic(const Error& error) {
  constexpr std::array kCodes{Errc::kConflict, Errc::kCorrupt,     Errc::kNotFound,  Errc::kDeleted,
                              Errc::kDenied,   Errc::kUnsupported, Errc::kOutOfRange};
  return std::ranges::count(kCodes, error.code) > 0;
}

VerbatimRun::VerbatimRun(ReplaySources& sources, ReplayTargets& targets,
                         ReplayCheckpoints& checkpoints, GroupOffsetSync* groups,
                         const ReplayOptions& options, RecordCounters& counters)
    : sources_(sources),
      targets_(targets),
      checkpoints_(checkpoints),
      groups_(groups),
      options_(options),
      counters_(counters),
      copy_(consumer_, store_, writer_, [this] { return on_progress(); }),
      copied_(sources.size()) {}

Result<bool> VerbatimRun::run(ReplayFollower& follower) {
  continue_earlier_copies();
  auto copied = copy_rounds(follower);
  if (!copied && copied.error().code == Errc::kDeleted)
    copied.error().hints.emplace_back(
        "once the topic is restored, run the command again: it checks that the copy still matches");
  if (groups_ == nullptr) return copied;
  const auto closed = close_transactions();
  if (copied) TRY(closed);
  return copied;
}

/// A start time applies only to the first copy of a topic. Later, each partition continues where
/// its copy ends, although a time such as 1h has moved beyond that.
void VerbatimRun::continue_earlier_copies() {
  const ConsumeOptions& read = options_.read;
  PartitionOffsets ends;
  std::set<std::string> begun;
  for (const ReplaySource& s : sources_) {
    const auto& [topic, partition] = s.at();
    const auto from = bounds_of(read, partition).from;
    const bool has_start_time = from && from->kind == Bound::Kind::kTime;
    if (!has_start_time || has_closed_range(read, partition) || s.resumed ||
        from_.refused.contains(topic))
      continue;
    // An error is reported when the partition is copied.
    const auto view = view_partition(store_.env(), store_.place(s.target->info(), partition));
    const Offset end = view ? view->log_end : Offset(0);
    if (end > Offset(0)) begun.insert(topic);
    if (end > Offset(0) || !names_partition(read, partition)) ends[s.at()] = end;
  }
  for (ReplaySource& s : sources_)
    if (ends.contains(s.at()) && begun.contains(s.at().topic))
      s.start = s.done = s.synced =
          std::min(s.start, std::max(ends.at(s.at()), s.fetcher->log_start));
}

/// Counts the batches copied since the last call, and polls the checkpoints. Returns false to stop.
Result<bool> VerbatimRun::on_progress() {
  if (copy_.end() > current_->done) {
    sources_.advance_to(*current_, copy_.end());
    const std::int64_t more = copy_.records() - std::exchange(counted_records_, copy_.records());
    sources_.tally().records += more;
    sources_.tally().bytes += writer_.bytes() - std::exchange(counted_bytes_, writer_.bytes());
    counters_.count_read(more);
    counters_.write(more);
    writer_.note_copied({current_->target->name(), current_->at().partition}, current_->done);
  }
  TRY(checkpoints_.poll(false));
  return pending_signal() == 0;
}

Result<bool> VerbatimRun::copy_rounds(ReplayFollower& follower) {
  const std::int64_t began_ms = steady_ms();
  int round = 0;
  for (bool first = true;; first = false) {
    TRY(choose_ends(follower.groups_due()));
    if (auto goes_on = copy_round(first); goes_on != true) return goes_on;
    if (!options_.read.follow) {
      TRY_ASSIGN(const bool again, needs_another_round(++round, began_ms));
      if (again) continue;
      return true;
    }
    if (auto goes_on = follower.end_round(true); goes_on != true) return goes_on;
    WaitSet wait;
    wait.at_most(
        std::clamp(checkpoints_.interval_ms(), ReplayCheckpoints::kBusyPollMs, kVerbatimPollMs) +
        std::ssize(sources_));
    if (auto goes_on = follower.wait(true, wait); goes_on != true) return goes_on;
  }
}

/// Copies each partition up to its end. Returns false if the attempt must end.
Result<bool> VerbatimRun::copy_round(bool first) {
  const bool follow = options_.read.follow;
  std::set<std::string> lifted;
  for (ReplaySource& s : sources_) {
    const std::string& topic = s.at().topic;
    if ((!first && s.start >= s.end) || from_.refused.contains(topic)) continue;
    const auto all = [&]() -> Result<bool> {
      if (follow && !first && lifted.insert(topic).second) TRY(follow_limits(s));
      return copy_source(s, first);
    }();
    if (all && !*all) return false;
    if (all) continue;
    if (follow && all.error().code == Errc::kDeleted) {
      TRY(sources_.drop_deleted(topic));
      return false;
    }
    s.fetcher->close();
    TRY(skip_topic(topic, all.error()));
  }
  return true;
}

/// Returns whether compaction may have removed keys ahead of the copy, and if so moves the ends so
/// that the next round copies their newer values. It is only called without -f.
Result<bool> VerbatimRun::needs_another_round(int round, std::int64_t began_ms) {
  PartitionOffsets thinned;
  bool bounded = false;
  for (ReplaySource& s : sources_) {
    if (!std::exchange(copied_[s.index].thinned, false) || s.until < s.end) continue;
    thinned[s.at()] = s.end;
    bounded = bounded || s.until != kNoLimit;
  }
  const auto risks = compacted_meanwhile(*from_.backend, consumer_, thinned, began_ms);
  if (risks.empty() || round == kCompactionRoundsMax || bounded || !from_.refused.empty()) {
    for (const Diagnostic& risk : risks)
      consumer_.options.reporter.report(risk);
    return false;
  }
  snapshot_.reset();
  TRY(sources_.load_ends());
  for (ReplaySource& s : sources_) {
    s.start = std::max(s.start, s.done);
    s.end = s.fetcher->last_stable;
  }
  return true;
}

/// Sets where the next round ends.
Result<void> VerbatimRun::choose_ends(bool groups_due) {
  const bool follow = options_.read.follow;
  if (groups_ == nullptr && !follow) return {};
  if (groups_due && !snapshot_) {
    std::vector<Fetcher*> fetchers;
    for (const ReplaySource& s : sources_)
      fetchers.push_back(s.fetcher.get());
    TRY_ASSIGN(snapshot_,
               read_source_snapshot(groups_->source(), options_.groups, consumer_, fetchers,
                                    follow ? nullptr : from_.backend->store()));
  } else {
    TRY(sources_.load_ends());
  }
  for (ReplaySource& s : sources_)
    s.end = s.fetcher->last_stable;
  return {};
}

/// Returns the error, unless the other topics can go on without this one.
Result<void> VerbatimRun::skip_topic(const std::string& topic, Error error) {
  const ConsumeOptions& read = options_.read;
  const bool others = read.include || from_.refused.size() + 1 < read.topics.size();
  if (!others || !concerns_one_topic(error)) return fail(std::move(error));
  if (read.follow)
    consumer_.options.reporter.warning(error.summary() + "; the other topics continue",
                                       error.hints);
  from_.refused.emplace(topic, std::move(error));
  return {};
}

/// Copies one partition up to its end. Returns false if a signal stopped that.
Result<bool> VerbatimRun::copy_source(ReplaySource& s, bool first) {
  using Proof = VerbatimCopy::Proof;
  current_ = &s;
  TRY(consumer_.load_offsets({s.fetcher.get()}, {}));
  auto copied = copy_.copy(s, *s.info, s.target->info(), first ? Proof::kNeeded : Proof::kGiven);
  if (copy_.gap()) from_.deferred_errors.push_back(*copy_.gap());
  TRY_ASSIGN(const bool all, std::move(copied));
  copied_[s.index].thinned = copy_.thinned();
  s.fetcher->close();
  if (!all) return false;
  s.finish();
  s.done = std::max(s.done, copy_.end());
  copied_[s.index].to = s.limit();
  if (options_.read.follow)
    s.start = std::max({s.start, copy_.reached() < s.limit() ? copy_.reached() : s.end, s.done});
  return true;
}

Result<void> VerbatimRun::follow_limits(const ReplaySource& s) {
  auto source = consumer_.find_topic(s.at().topic);
  if (!source && source.error().code == Errc::kNotFound) return fail(topic_deleted(s.at().topic));
  if (!source) return fail(source.error());
  TRY(consumer_.load_config(*source));
  TRY_ASSIGN(TopicInfo copy, store_.find_topic(s.target->name()));
  TRY(targets_.lift_limits(*source, std::move(copy)));
  return {};
}

Result<void> VerbatimRun::close_transactions() {
  TRY(writer_.await_checkpoint());
  // A signal must not interrupt this, so it uses a store of its own.
  const LogEnv& env = store_.env();
  TRY_ASSIGN(const auto store, Store::open_for_writing(
                                   {env.fs, env.clock, env.reporter, {}, /*any_fs=*/true}, env.root,
                                   /*make=*/false));
  for (ReplaySource& s : sources_) {
    if (!copied_[s.index].to && s.done == s.start)
      continue;  // The target is not known to be a copy of this source.
    const PartitionPlace place = store->place(s.target->info(), s.at().partition);
    TRY_ASSIGN(const auto open, backup::unfinished_transactions(*store, place));
    if (open.empty()) continue;
    TransactionOutcomes outcomes;
    if (!snapshot_ || !snapshot_->exact || s.done != snapshot_->ends.at(s.at()))
      outcomes = find_outcomes(consumer_, groups_->source(), *s.info, s.done, open)
                     .value_or(TransactionOutcomes{.committed = {}, .complete = false});
    std::vector<TxnMarker> markers;
    for (const OpenTransaction& t : open) {
      const bool commit = outcomes.committed[t.producer.id];
      markers.push_back({t.producer.id, t.producer.epoch, kProvisionalEpoch, commit});
      committed_late_ = committed_late_ || commit;
    }
    copied_[s.index].outcome_unknown = !outcomes.complete;
    TRY(backup::append_markers(store->env(), place, markers));
  }
  return {};
}

/// Returns why the copy may lack results that the group's offsets cover, or an empty text.
std::string VerbatimRun::missing_results(const GroupRecord& group) const {
  if (!from_.refused.empty())
    return fmt::format("topic '{}', which was not copied", from_.refused.begin()->first);
  for (const ReplaySource& s : sources_) {
    if (copied_[s.index].outcome_unknown)
      return fmt::format("a transaction in {} whose outcome is unknown; see 'spool topics abort'",
                         s.name());
    // In a topic that the group reads, its offset is lowered to the end of the copy instead.
    const auto offset = group.offsets.lower_bound({s.at().topic, PartitionId(0)});
    const bool reads = offset != group.offsets.end() && offset->first.topic == s.at().topic;
    if (!reads &&
        std::max(s.done, copied_[s.index].to.value_or(s.done)) < snapshot_->ends.at(s.at()))
      return fmt::format("the end of {}, which was not copied", s.name());
  }
  return {};
}

/// Returns the offsets that may be committed now.
Result<GroupOffsets> VerbatimRun::covered_offsets() {
  if (!snapshot_) return GroupOffsets();
  const bool follow = options_.read.follow;
  bool transactional = false;
  for (const ReplaySource& s : sources_) {
    if (!follow || from_.refused.contains(s.at().topic)) continue;
    const PartitionPlace place = store_.place(s.target->info(), s.at().partition);
    TRY_ASSIGN(const auto open, backup::unfinished_transactions(store_, place));
    if (!open.empty() && open.front().first < snapshot_->ends.at(s.at())) return GroupOffsets();
    TRY_ASSIGN(const auto state, read_state(store_.env().fs, place.dir));
    transactional = transactional || (state && !state->plain);
  }
  GroupOffsets covered;
  for (const auto& [name, group] : snapshot_->groups) {
    if (!group) continue;
    if (const std::string missing = missing_results(*group); missing.empty()) {
      covered[name] = group;
    } else {
      consumer_.options.reporter.warning(
          fmt::format("the offsets of group '{}' are not copied, so its results may repeat", name),
          {"some of its results may be in " + missing});
    }
  }
  std::vector<std::string> behind;
  if (transactional || committed_late_) {
    behind = options_.groups;
  } else if (!follow && !snapshot_->exact) {
    TRY(groups_->source().report_pending_offsets(options_.groups));
    TRY_ASSIGN(const GroupOffsets now, read_group_offsets(groups_->source(), options_.groups));
    behind = moved_groups(covered, now);
  }
  for (const std::string& name : behind)
    consumer_.options.reporter.warning(
        fmt::format("group '{}' may repeat results if it continues in the copy, which can be newer "
                    "than its offsets",
                    name),
        {"for an exact copy, stop the group first"});
  snapshot_.reset();
  return covered;
}

Result<void> VerbatimRun::move_groups() {
  std::vector<CopiedPartition> copies;
  for (const ReplaySource& s : sources_)
    if (!from_.refused.contains(s.at().topic))
      copies.push_back({s.info, &s.target->info(), s.at().partition, s.done, nullptr, false});
  TRY_ASSIGN(const GroupOffsets offsets, covered_offsets());
  const CopiedOffsets before = read_copied_offsets(store_);
  CopiedOffsets now = before;
  TRY(groups_->move(offsets, copies, now));
  return save_copied_offsets(store_, before, std::move(now));
}

}  // namespace spool
