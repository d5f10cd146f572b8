#pragma once
/// `replay -f`: partitions are read in turns. Between two rounds the replay commits, copies the
/// groups' offsets, looks for new topics, and waits.

#include <functional>
#include <list>

#include "base/clock.h"
#include "engine/replay/replay_checkpoints.h"

namespace spool {

/// For one thread. Borrows everything.
class ReplayFollower {
 public:
  ReplayFollower(ReplaySources& sources, ReplayCheckpoints& checkpoints, Restarts& restarts,
                 const ReplayOptions& options, std::optional<std::int64_t> timeout_ms)
      : sources_(sources),
        checkpoints_(checkpoints),
        restarts_(restarts),
        options_(options),
        timeout_ms_(timeout_ms) {}

  /// With --groups: called once a second, when all that is done is in a durable checkpoint.
  std::function<Result<void>()> move_groups;
  /// If set, that waits until this is true.
  std::function<bool()> groups_ready;
  [[nodiscard]] bool groups_due() const { return move_groups && steady_ms() >= next_groups_ms_; }

  /// The reader that stands at the next record; null after each round.
  [[nodiscard]] Result<PartitionReader*> next_in_turn();
  // These two return false if the attempt is to end.
  [[nodiscard]] Result<bool> end_round(bool caught_up);
  /// Waits for records, or for whatever else is due.
  [[nodiscard]] Result<bool> wait(bool caught_up, WaitSet set = {});

 private:
  [[nodiscard]] Result<void> commit(bool caught_up);

  ReplaySources& sources_;
  ReplayCheckpoints& checkpoints_;
  Restarts& restarts_;
  const ReplayOptions& options_;
  const std::optional<std::int64_t> timeout_ms_;
  std::list<ReplaySource>::iterator turn_ = sources_.begin();
  std::int64_t turn_end_ = -1;     ///< in PartitionReader::bytes(); -1: the turn has not begun
  std::int64_t records_seen_ = 0;  ///< by the last wait
  std::int64_t last_record_ms_ = steady_ms();
  std::int64_t next_groups_ms_ = 0;
  std::int64_t next_backlog_ms_ = 0;
};

}  // namespace spool
