#pragma once
/// Decides when a replay with a target saves its progress, and saves it. The replay's loop calls
/// poll() between records, and the sinks call save() when they need a checkpoint at once.
///
/// A checkpoint has four steps, whose order matters:
///   1. The dead letters that are held in memory are stored.
///   2. A source directory is synced, so that offsets that count as copied are not reused after a
///      power failure.
///   3. The target makes the records durable.
///   4. The source positions are saved.

#include "engine/replay/replay_sink.h"
#include "engine/replay/replay_targets.h"
#include "engine/sinks/topic/program_driver.h"
#include "runtime/commit_policy.h"
#include "runtime/restarts.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. The sources and targets must be open
/// before the first checkpoint. Any error ends the attempt.
///
/// In the methods below, `caught_up` says that no record is ready to be sent. A checkpoint is then
/// due sooner, because no more records are waiting to join it.
class ReplayCheckpoints final : public ReplayFlusher {
 public:
  /// `program` is null unless the records go through a program.
  ReplayCheckpoints(ReplaySources& sources, ReplayTargets& targets, ProgramDriver* program,
                    Restarts& restarts, const ConsumeOptions& options);

  /// If set, save() calls this first, and its error prevents the checkpoint. It is used for step 1.
  std::function<Result<void>()> before_save;
  /// Saves a checkpoint of all records that were sent or left out, whether or not one is due. With
  /// Save::kBeside it may complete in the background, and resolve_checkpoint() waits for it.
  [[nodiscard]] Result<void> save(Downstream::Save how);
  /// Waits until the target has accepted all records, and any earlier checkpoint is saved. Call it
  /// before storing dead letters: if the target fails, their records are read again.
  [[nodiscard]] Result<void> await_target();
  /// Returns the program if there is one, and otherwise the producer.
  [[nodiscard]] Downstream& downstream() const { return downstream_; }

  /// Sends partially filled batches, without saving a checkpoint. Returns true or an error. (In a
  /// ReplayFlusher, false means that standard output is closed, which does not apply here.)
  Result<bool> flush() override;
  /// Updates the progress meter and polls the program. Saves a checkpoint if the sources have
  /// advanced and one is due. Returns true or an error.
  Result<bool> poll(bool caught_up) override;
  /// Makes `wait` end when poll() or resolve_checkpoint() next has work. Call it before sleeping.
  void prepare_wait(WaitSet& wait, bool caught_up) override;
  /// Returns whether the attempt must end because a target has gained partitions.
  bool must_reopen() override { return targets_.must_reopen(); }

  /// Tells the CommitPolicy, which times checkpoints, whether the source's current record is from a
  /// transaction. Checkpoints then wait briefly for that transaction's other partitions. With
  /// --follow, call it at the first record after each switch to a partition.
  void on_input(const ReplaySource& source);
  /// Returns whether records go straight to a cluster, where a transaction hides them until the
  /// checkpoint. It is false for a directory, and with a program.
  [[nodiscard]] bool holds_transaction() const {
    return program_ == nullptr && !saves_in_background_;
  }
  /// Waits for the checkpoint that is being saved in the background, and returns its error. With
  /// --follow, call it regularly, so that an idle replay learns of a failed checkpoint.
  /// - With `now`, it always waits. Use that before committing the offsets of --groups.
  /// - Otherwise it waits only if the checkpoint is 500 ms old and no source has advanced since.
  [[nodiscard]] Result<void> resolve_checkpoint(bool now);
  /// Sleeps until --linger, or `most_ms` if that is shorter, has passed since the last checkpoint.
  /// A signal ends the sleep. Call it right after a checkpoint if holds_transaction(), so that the
  /// time passes while no open transaction holds up the target's consumers.
  void linger(std::int64_t most_ms) const;
  /// Returns whether any checkpoint since the last call covered newly sent records. That shows that
  /// the target works, and so ends an outage.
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
