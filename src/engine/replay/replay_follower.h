#pragma once
/// Does the work of `replay --follow` between two rounds of reading. It saves a checkpoint if one
/// is due, commits the offsets of --groups, and checks for changed topics. It then waits if no
/// record is left to read. ReplayLoop and VerbatimRun call end_round(), and then wait() if need be.

#include <functional>
#include <optional>

#include "base/clock.h"
#include "engine/replay/replay_checkpoints.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. The sources must be open.
class ReplayFollower {
 public:
  ReplayFollower(ReplaySources& sources, ReplayCheckpoints& checkpoints, Restarts& restarts,
                 const ReplayOptions& options, const EngineContext& engine)
      : sources_(sources),
        checkpoints_(checkpoints),
        restarts_(restarts),
        options_(options),
        engine_(engine) {}

  /// This commits the offsets of --groups, and is unset without that option. end_round() calls it
  /// at most once a second, when everything that was replayed is in a durable checkpoint.
  std::function<Result<void>()> move_groups;
  /// If set, `move_groups` is put off until this returns true. A verbatim copy uses it to wait
  /// until it has read the groups' offsets.
  std::function<bool()> groups_ready;
  /// Returns whether it is time for the next call of `move_groups`.
  [[nodiscard]] bool groups_due() const { return move_groups && steady_ms() >= next_groups_ms_; }

  /// Reports the first record of a turn, which may suggest an early checkpoint.
  void on_input(ReplaySource& source) { checkpoints_.on_input(source); }
  /// Does the work between two rounds. `caught_up` says that no record is waiting. Returns false if
  /// the attempt must end because topics or partitions have changed.
  [[nodiscard]] Result<bool> end_round(bool caught_up);
  /// Waits for records, for the caller's events in `set`, or for the next timed work. Pass the same
  /// `caught_up` as to end_round(). Returns true to go on with the next round. Returns false after
  /// a signal, or if no record was replayed for the time of --timeout.
  [[nodiscard]] Result<bool> wait(bool caught_up, WaitSet set = {});

 private:
  [[nodiscard]] Result<void> commit(bool caught_up);

  ReplaySources& sources_;
  ReplayCheckpoints& checkpoints_;
  Restarts& restarts_;
  const ReplayOptions& options_;
  const EngineContext& engine_;
  std::int64_t records_seen_ = 0;  ///< This is ReplayTally::records as of the last wait().
  std::int64_t last_record_ms_ = steady_ms();
  std::int64_t next_groups_ms_ = 0;
  /// This is when the progress meter next needs the log ends.
  std::int64_t next_backlog_ms_ = 0;
};

}  // namespace spool
