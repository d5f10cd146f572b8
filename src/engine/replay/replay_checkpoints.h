#pragma once
/// Decides when a replay with a target saves its progress, and saves it. The replay's loop polls
/// it, and the sinks call save() when they need a checkpoint at once.
///
/// A checkpoint has four steps, whose order matters:
///   1. The dead letters that are held in memory are stored.
///   2. A source directory is synced, so that offsets that count as copied are not reused after a
///      power failure.
///   3. The target makes the records durable.
///   4. The source positions are saved.

#include "engine/programs/program_driver.h"
#include "engine/replay/replay_sink.h"
#include "engine/replay/replay_targets.h"
#include "runtime/commit_policy.h"
#include "runtime/restarts.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. The sources and targets must be open
/// before the first checkpoint.
class ReplayCheckpoints final : public ReplayFlusher {
 public:
  /// `program` is null unless the records go through a program.
  ReplayCheckpoints(ReplaySources& sources, ReplayTargets& targets, ProgramDriver* program,
                    Restarts& restarts, const ConsumeOptions& options);

  /// If set, this is the first step of each save(), and its error prevents the checkpoint.
  std::function<Result<void>()> before_save;
  /// Saves a checkpoint at each source's ReplaySource::done, whether or not one is due. `how` says
  /// whether it may complete in the background.
  [[nodiscard]] Result<void> save(Downstream::Save how);
  /// Waits until the target has accepted all records, and any earlier checkpoint is saved.
  [[nodiscard]] Result<void> await_target();
  /// Returns the program if there is one, and otherwise the producer.
  [[nodiscard]] Downstream& downstream() const { return downstream_; }

  /// Sends partially filled batches, without saving a checkpoint.
  Result<bool> flush() override;
  /// Updates the progress meter and polls the program. Saves a checkpoint if the sources have
  /// advanced and the CommitPolicy, which times checkpoints, says that one is due. Like flush(), it
  /// never returns false.
  Result<bool> poll(bool caught_up) override;
  void prepare_wait(WaitSet& wait, bool caught_up) override;
  /// Returns whether the attempt must end because a target has gained partitions.
  bool must_reopen() override { return targets_.must_reopen(); }

  /// Tells the CommitPolicy whether the input is transactional and has several partitions. With
  /// --follow, call it at the first record of each partition's turn.
  void on_input(const ReplaySource& source);
  /// Returns whether records go straight to a cluster, where a transaction hides them until the
  /// checkpoint. It is false for a directory, and with a program.
  [[nodiscard]] bool holds_transaction() const {
    return program_ == nullptr && !saves_in_background_;
  }
  /// Waits for the checkpoint that is being saved in the background, and returns its error. If
  /// `now` is false, it waits only if that checkpoint is at least 500 ms old and no source has
  /// advanced since.
  [[nodiscard]] Result<void> resolve_checkpoint(bool now);
  /// Sleeps until the time of --linger has passed since the last checkpoint, or `most_ms` if that
  /// is shorter. A signal ends the sleep.
  void linger(std::int64_t most_ms) const;
  /// Returns whether any checkpoint since the last call covered newly sent records.
  [[nodiscard]] bool take_stored_some() { return std::exchange(stored_some_, false); }
  /// Returns the CommitPolicy's time between checkpoints.
  [[nodiscard]] std::int64_t interval_ms() const { return policy_.interval_ms(); }
  /// This is the shortest timeout of a wait. It prevents a busy loop while a due checkpoint waits
  /// for the previous checkpoint's sync.
  static constexpr std::int64_t kBusyPollMs = 5;

 private:
  ReplaySources& sources_;
  ReplayTargets& targets_;
  ProgramDriver* const program_;
  Downstream& downstream_;
  Restarts& restarts_;
  const bool saves_in_background_;  ///< The records go straight to a directory.
  CommitPolicy policy_;
  std::int64_t saved_ms_ = 0;  ///< This is when the last save() returned.
  bool stored_some_ = false;
  bool unresolved_ = false;  ///< The last checkpoint may still be under way.
};

}  // namespace spool
