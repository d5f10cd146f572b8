/// The part of Subscription that decides when a run has read everything. In a group, that includes
/// the partitions of the other members.

#include <algorithm>

#include "base/clock.h"
#include "engine/sources/topics/read_range.h"
#include "engine/sources/topics/start_rules.h"
#include "engine/sources/topics/subscription.h"

namespace spool {
namespace {

/// If another member's commit has not moved for this long, the rest of its partition is checked for
/// records.
constexpr int kOthersStallMs = 3000;

/// Returns whether another member's partition has no record after `committed`. On a cluster, no
/// commit passes a tail that compaction has emptied, so a waiting member must read the tail itself.
bool only_empty_tail_is_left(Consumer& consumer, const TopicInfo& topic, ConsumedPartition& p,
                             Offset committed) {
  if (p.others.committed != committed || !consumer.fully_assigned())
    p.others = {committed, steady_ms()};
  if (p.others.at_end || topic.dense || steady_ms() - p.others.since_ms < kOthersStallMs)
    return p.others.at_end.value_or(false);
  PartitionReader rest(consumer, topic, p.at().partition);
  rest.end = p.limit();
  p.others.since_ms = steady_ms();
  // A failure is for the partition's owner to report.
  if (!consumer.load_offsets({rest.fetcher.get()}, {.last_stable = true}) ||
      !rest.open(std::max(committed, rest.fetcher->log_start), Access::kScan, 1))
    return false;
  if (const auto found = rest.finished ? Result<bool>(false) : rest.next())
    p.others.at_end = !*found;
  return p.others.at_end.value_or(false);
}

}  // namespace

Result<bool> Subscription::exhausted() {
  for (const ConsumedPartition& p : partitions_)
    if (p.state != State::kUnassigned &&
        (p.state != State::kReading || p.progress() != Progress::kFinished))
      return false;
  if ((finder_.named_topic_missing() || finder_.topics().empty()) && !follow_end_.has_passed())
    return false;
  const auto others = in_state(State::kUnassigned);
  if (others.empty()) return true;
  if (follow_end_.has_passed()) return consumer_.fully_assigned();
  // Even without new records, a stage must check its state, and may have totals left to store.
  // A table or folder may be behind the group's offsets, as after a restore.
  if ((reads_all_or_none() || group_.has_store()) && !consumer_.fully_assigned()) return false;
  for (const ConsumedPartition* p : others)
    if (options_.follow && !end_is_given(options_, p->at().partition)) return false;
  // Without commits, members cannot see each other's progress.
  if (group_.commit == CommitRule::kNever) return consumer_.fully_assigned();
  if (steady_ms() < next_others_ms_) return false;
  next_others_ms_ = steady_ms() + kOthersPollMs;
  return others_finished(others);
}

/// Returns whether the partitions of other members are committed to the ends of their ranges.
Result<bool> Subscription::others_finished(const std::vector<ConsumedPartition*>& others) {
  for (ConsumedPartition* p : others) {
    if (p->limit() != kNoLimit) continue;
    const Offset start = p->start;
    TRY(resolve_ranges(consumer_, options_, {p}, {{true, true}, true}));
    p->start = start;
    if (p->limit() == kNoLimit) return false;
  }
  TRY(committer_.commit_now(Extent::kPrinted));  // The other members wait for this one too.
  TRY_ASSIGN(const auto offsets, committed(others, false));
  std::vector<ConsumedPartition*> unread;
  for (ConsumedPartition* p : others)
    if (const Offset done = offsets.contains(p->at()) ? offsets.at(p->at()) : Offset(0);
        (!offsets.contains(p->at()) || done < p->limit()) &&
        !only_empty_tail_is_left(consumer_, finder_.topics().at(p->at().topic), *p, done))
      unread.push_back(p);
  if (unread.empty()) return true;
  // If these partitions come to this member, it has to commit their starts, or report their losses.
  if (!consumer_.fully_assigned()) return false;
  TRY(consumer_.load_offsets(fetchers_of(unread), {false, true}));
  return std::ranges::all_of(
      unread, [](const ConsumedPartition* p) { return p->fetcher->log_start >= p->limit(); });
}

}  // namespace spool
