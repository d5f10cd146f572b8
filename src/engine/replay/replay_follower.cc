#include "engine/replay/replay_follower.h"

#include <algorithm>

#include "engine/options/field_notice.h"

namespace spool {
namespace {

constexpr std::int64_t kGroupsEveryMs = 1000;
constexpr std::int64_t kBacklogEveryMs = 1000;

}  // namespace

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
  if (caught_up && !sources_.changed()) on_caught_up(engine_);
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
    checkpoints_.linger(engine_.timeout_ms.value_or(INT64_MAX) / 2);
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
  if (engine_.timeout_ms) {
    tally.timed_out = now_ms - last_record_ms_ >= *engine_.timeout_ms;
    if (tally.timed_out) return false;
    until(last_record_ms_ + *engine_.timeout_ms);
  }
  sources_.follow_end().prepare_wait(set);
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
