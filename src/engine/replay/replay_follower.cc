#include "engine/replay/replay_follower.h"

#include <algorithm>

#include "engine/consume/field_notice.h"

namespace spool {
namespace {

constexpr std::int64_t kForwardTurnBytes = std::int64_t{1} << 20;
/// With more partitions than this, each releases its file and memory between turns.
constexpr std::size_t kForwardUnparkedMax = 32;
constexpr std::int64_t kGroupsEveryMs = 1000;
constexpr std::int64_t kBacklogEveryMs = 1000;

}  // namespace

std::vector<PartitionReader*> take_next_merge(std::vector<PartitionReader*>& readers,
                                              const ConsumeOptions& options) {
  if (readers.empty() || !options.group.pipes_all()) return std::exchange(readers, {});
  const auto target_of = [](const PartitionReader* reader) {
    return static_cast<const ReplaySource*>(reader)->target;
  };
  const auto taken = std::ranges::stable_partition(
      readers, [first = target_of(readers.front())](const auto* other) { return other != first; },
      target_of);
  std::vector<PartitionReader*> out(taken.begin(), taken.end());
  readers.erase(taken.begin(), taken.end());
  return out;
}

void ReplayFollower::merge_backlog() {
  for (ReplaySource& s : sources_)
    unmerged_.push_back(&s);
  begin_next_merge();
}

void ReplayFollower::begin_next_merge() {
  merge_.reset();
  while (!merge_ && !unmerged_.empty()) {
    merged_ = take_next_merge(unmerged_, options_.read);
    if (BacklogMerge::is_needed(merged_)) merge_.emplace(*sources_.from().consumer, merged_);
  }
}

bool ReplayFollower::has_news() const {
  return merge_ ? !merge_->stalled() : std::ranges::any_of(sources_, &ReplaySource::has_news);
}

Result<PartitionReader*> ReplayFollower::next_merged() {
  auto reader = merge_->next();
  const bool has_record = reader && *reader != nullptr;
  if (!std::exchange(round_has_input_, has_record) && has_record)
    checkpoints_.on_input(static_cast<ReplaySource&>(**reader));
  if (!reader && reader.error().code == Errc::kDeleted) {
    TRY(sources_.drop_deleted(merge_->failed_topic()));
    return nullptr;
  }
  if (!merge_->done()) return reader;
  for (PartitionReader* const merged : merged_) {
    auto& s = static_cast<ReplaySource&>(*merged);
    merge_->release(s);
    sources_.advance_to(s, s.position());
    if (!sources_.is_past_end_time()) s.end = kNoLimit;
    TRY(s.open(s.position(), Access::kInterleaved, sources_.size()));
  }
  begin_next_merge();
  return nullptr;
}

Result<PartitionReader*> ReplayFollower::next_in_turn() {
  if (merge_) return next_merged();
  for (; turn_ != sources_.end(); ++turn_, turn_end_ = -1) {
    ReplaySource& s = *turn_;
    if (!s.has_news()) continue;
    const bool begins = turn_end_ < 0;
    if (begins) turn_end_ = s.bytes() + kForwardTurnBytes;
    if (s.bytes() < turn_end_ || !s.between_batches()) {
      const auto got = s.next();
      if (begins && got && *got) checkpoints_.on_input(s);
      if (got && *got) return &s;
      if (!got && got.error().code != Errc::kDeleted) return fail(got.error());
      if (!got) {
        TRY(sources_.drop_deleted(s.at().topic));
        break;
      }
      sources_.advance_to(s, s.position());
    }
    if (s.finished) s.close();
    if (sources_.size() > kForwardUnparkedMax) s.park();
  }
  turn_ = sources_.begin();
  return nullptr;
}

Result<void> ReplayFollower::commit(bool caught_up) {
  if (caught_up && !checkpoints_.holds_transaction()) TRY(checkpoints_.flush());
  if (sources_.shows_progress() && !options_.verbatim && steady_ms() >= next_backlog_ms_) {
    next_backlog_ms_ = steady_ms() + kBacklogEveryMs;
    TRY(sources_.load_ends());
  }
  TRY(checkpoints_.poll(caught_up));
  const bool moves_groups = groups_due() && (!groups_ready || groups_ready());
  if (moves_groups && sources_.changed()) TRY(checkpoints_.save(Downstream::Save::kBeside));
  TRY(checkpoints_.resolve_checkpoint(moves_groups));
  if (moves_groups) {
    TRY(move_groups());
    next_groups_ms_ = steady_ms() + kGroupsEveryMs;
  }
  const bool target_works = checkpoints_.take_stored_some() || (caught_up && !sources_.changed());
  if (target_works && restarts_.in_outage()) TRY(sources_.load_ends());
  if (target_works) restarts_.on_working();
  if (caught_up && !sources_.changed()) on_caught_up(options_.read.group);
  return {};
}

Result<bool> ReplayFollower::end_round(bool caught_up) {
  const bool had_work = sources_.changed();
  if (!sources_.from().outdated) TRY(commit(caught_up));
  const bool has_just_committed = had_work && !sources_.changed();
  const bool lingers = options_.read.group.commit_linger_ms && checkpoints_.holds_transaction();
  // An open transaction holds up the target's consumers, so --linger passes before the next begins.
  // That must not count as the idle time that ends the command.
  if (lingers && caught_up && has_just_committed &&
      !std::ranges::all_of(sources_, &ReplaySource::finished))
    checkpoints_.linger(timeout_ms_.value_or(INT64_MAX) / 2);
  TRY(sources_.check_for_changes());
  return !sources_.from().outdated;
}

Result<bool> ReplayFollower::wait(bool caught_up, WaitSet set) {
  ReplayTally& tally = sources_.tally();
  const std::int64_t now_ms = steady_ms();
  const auto until = [&](std::int64_t ms) {
    set.at_most(std::max(ms - now_ms + 1, ReplayCheckpoints::kBusyPollMs));
  };
  if (std::exchange(records_seen_, tally.records) != tally.records) last_record_ms_ = now_ms;
  if (timeout_ms_) {
    tally.timed_out = now_ms - last_record_ms_ >= *timeout_ms_;
    if (tally.timed_out) return false;
    until(last_record_ms_ + *timeout_ms_);
  }
  if (const auto& end_time = options_.read.follow_until; end_time && !sources_.is_past_end_time())
    set.at_most(*end_time - SystemClock().now());
  if (move_groups) until(next_groups_ms_);
  if (sources_.shows_progress()) until(now_ms + kBacklogEveryMs);
  TopicFinder& finder = *sources_.from().finder;
  set.add(signal_fd());
  finder.prepare_wait(set);
  checkpoints_.prepare_wait(set, caught_up);
  set.wait();
  if (pending_signal() != 0) return false;
  TRY(finder.poll());
  return true;
}

}  // namespace spool
