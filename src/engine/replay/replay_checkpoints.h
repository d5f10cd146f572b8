#pragma once
/// Decides when a replay with a target saves its progress, and saves it. The order matters: first
/// the source is synced, then the target makes the records durable, and then it saves the
/// positions.
///
/// Held dead letters are stored first too. The sync of a source directory keeps a power failure
/// from reusing offsets that count as copied.

#include "engine/programs/program_driver.h"
#include "engine/replay/replay_sink.h"
#include "engine/replay/replay_targets.h"
#include "runtime/commit_policy.h"
#include "runtime/restarts.h"

namespace spool {

/// For one thread. Borrows everything.
class ReplayCheckpoints final : public ReplayFlusher {
 public:
  /// `program` is null unless one stands in front of the target.
  ReplayCheckpoints(ReplaySources& sources, ReplayTargets& targets, ProgramDriver* program,
                    Restarts& restarts, const ConsumeOptions& options);

  /// If set, it comes first in each save(), and its error prevents that.
  std::function<Result<void>()> before_save;
  [[nodiscard]] Result<void> save(Downstream::Save how);
  /// Waits until the target has taken all records, and any earlier checkpoint is saved.
  [[nodiscard]] Result<void> await_target();
  /// The program if there is one, else the producer.
  [[nodiscard]] Downstream& downstream() const { return downstream_; }

  Result<bool> flush() override;
  /// Saves a checkpoint if one is due.
  Result<bool> poll(bool caught_up) override;
  void prepare_wait(WaitSet& wait, bool caught_up) override;
  bool must_reopen() override { return targets_.must_reopen(); }

  // For -f.
  /// At the first record of a partition's turn.
  void note_input(const ReplaySource& source);
  /// Whether records go into a cluster's open transaction, where nobody sees them yet.
  [[nodiscard]] bool holds_transaction() const {
    return program_ == nullptr && !saves_in_background_;
  }
  /// Collects the outcome of a checkpoint in the background: `now`, or once the source is idle.
  [[nodiscard]] Result<void> settle(bool now);
  /// Sleeps until --linger has passed since the last checkpoint, or `most_ms`.
  void rest(std::int64_t most_ms) const;
  /// Whether a checkpoint has had records since the last call.
  [[nodiscard]] bool take_stored_some() { return std::exchange(stored_some_, false); }
  [[nodiscard]] std::int64_t interval_ms() const { return policy_.interval_ms(); }
  /// The shortest wait, because a checkpoint that is due may have to wait for the last one's sync.
  static constexpr std::int64_t kBusyPollMs = 5;

 private:
  ReplaySources& sources_;
  ReplayTargets& targets_;
  ProgramDriver* const program_;
  Downstream& downstream_;
  Restarts& restarts_;
  const bool saves_in_background_;
  CommitPolicy policy_;
  std::int64_t saved_ms_ = 0;
  bool stored_some_ = false;
  bool unsettled_ = false;  ///< the last checkpoint may still be under way
};

}  // namespace spool
