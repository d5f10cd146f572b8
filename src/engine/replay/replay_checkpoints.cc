#include "engine/replay/replay_checkpoints.h"

#include <algorithm>

#include "base/clock.h"

namespace spool {
namespace {

/// An idle replay collects the outcome of a background checkpoint after this long.
constexpr std::int64_t kResolveCheckpointMs = 500;

}  // namespace

ReplayCheckpoints::ReplayCheckpoints(ReplaySources& sources, ReplayTargets& targets,
                                     ProgramDriver* program, Restarts& restarts,
                                     const ConsumeOptions& options)
    : sources_(sources),
      targets_(targets),
      program_(program),
      downstream_(program != nullptr ? static_cast<Downstream&>(*program) : targets.producer()),
      restarts_(restarts),
      saves_in_background_(downstream_.shows_records_at_once()),
      policy_(CommitPolicy::for_checkpoints(options.follow, options.group.commit_linger_ms)) {}

Result<void> ReplayCheckpoints::save(Downstream::Save how) {
  const std::int64_t began_ms = steady_ms();
  const bool had_work = sources_.changed();
  if (before_save) TRY(before_save());
  TRY(sources_.prepare_checkpoint());
  unresolved_ = saves_in_background_ && restarts_.follows();
  ResumeFile* const file = downstream_.resume_file();
  TRY(file != nullptr ? downstream_.checkpoint(file->input(), how)
                      : downstream_.checkpoint({}, how));
  // Until the commit, the file must say that its dead letters may be repeated.
  if (file != nullptr && holds_transaction() && file->end_dead_letters()) TRY(file->flush());
  saved_ms_ = steady_ms();
  if (had_work) policy_.on_commit(saved_ms_, saved_ms_ - began_ms);
  for (ReplaySource& s : sources_)
    if (std::exchange(s.first_unsaved, kNoLimit) != kNoLimit) stored_some_ = true;
  if (stored_some_ && !restarts_.follows()) restarts_.on_working();
  return {};
}

Result<void> ReplayCheckpoints::await_target() {
  (void)targets_.producer().flush();
  return targets_.producer().finish();
}

Result<bool> ReplayCheckpoints::flush() {
  (void)downstream_.flush();
  if (downstream_.failed()) TRY(downstream_.finish());
  return true;
}

Result<bool> ReplayCheckpoints::poll(bool caught_up) {
  sources_.show_progress(sources_.tally().bytes);
  if (program_ != nullptr) {
    program_->poll();
    if (program_->failed()) TRY(program_->finish());
  }
  if (!sources_.changed()) return true;
  const std::int64_t now_ms = steady_ms();
  policy_.on_work(now_ms);
  if (downstream_.checkpoint_due(policy_.wait_ms(now_ms, caught_up) == 0))
    TRY(save(Downstream::Save::kBeside));
  return true;
}

void ReplayCheckpoints::prepare_wait(WaitSet& wait, bool caught_up) {
  if (program_ != nullptr) program_->prepare_wait(wait);
  if (!sources_.changed() && !unresolved_) return;
  const std::int64_t now_ms = steady_ms();
  const std::int64_t left_ms = sources_.changed() ? policy_.wait_ms(now_ms, caught_up)
                                                  : saved_ms_ + kResolveCheckpointMs - now_ms;
  wait.at_most(std::max(left_ms + 1, kBusyPollMs));
}

void ReplayCheckpoints::on_input(const ReplaySource& source) {
  const CommitPolicy::Input input{.is_topic = true,
                                  .transactional = source.batch().transactional(),
                                  .partitioned = sources_.size() > 1};
  policy_.on_input(input);
  if (program_ != nullptr) program_->on_input(input);
}

Result<void> ReplayCheckpoints::resolve_checkpoint(bool now) {
  if (!now &&
      (!unresolved_ || sources_.changed() || steady_ms() < saved_ms_ + kResolveCheckpointMs))
    return {};
  unresolved_ = false;
  return targets_.producer().await_checkpoint();
}

void ReplayCheckpoints::linger(std::int64_t most_ms) const {
  const std::int64_t until_ms = saved_ms_ + std::min(policy_.wait_ms(saved_ms_, true), most_ms);
  while (pending_signal() == 0 && steady_ms() < until_ms) {
    WaitSet wait;
    wait.add(signal_fd());
    wait.at_most(until_ms - steady_ms());
    wait.wait();
  }
}

}  // namespace spool
