#pragma once
/// Schedules the work of `replay --follow`, in rounds. In a round, each partition with new records
/// gets a turn of about 1 MiB, so that none starves. After each round the replay saves a checkpoint
/// if one is due, commits the offsets of --groups, and checks for changed topics. It then waits if
/// no record is left to read.
///
/// ReplayLoop::follow() calls next_in_turn() until the round ends, then end_round(), and then
/// wait() if need be. VerbatimRun reads by itself, and leaves out next_in_turn().

#include <functional>
#include <list>
#include <optional>

#include "backend/backlog_merge.h"
#include "base/clock.h"
#include "engine/replay/replay_checkpoints.h"

namespace spool {

/// Takes the sources out of `readers` that are to be merged by time next. That is all of them,
/// except that --pipe has a run for each target, and so gets those of the first one's target.
[[nodiscard]] std::vector<PartitionReader*> take_next_merge(std::vector<PartitionReader*>& readers,
                                                            const ConsumeOptions& options);

/// This class is for one thread, and borrows its arguments. The sources must be open.
class ReplayFollower {
 public:
  ReplayFollower(ReplaySources& sources, ReplayCheckpoints& checkpoints, Restarts& restarts,
                 const ReplayOptions& options, std::optional<std::int64_t> timeout_ms)
      : sources_(sources),
        checkpoints_(checkpoints),
        restarts_(restarts),
        options_(options),
        timeout_ms_(timeout_ms) {}

  /// This commits the offsets of --groups, and is unset without that option. end_round() calls it
  /// at most once a second, when everything that was replayed is in a durable checkpoint.
  std::function<Result<void>()> move_groups;
  /// If set, `move_groups` is put off until this returns true. A verbatim copy uses it to wait
  /// until it has read the groups' offsets.
  std::function<bool()> groups_ready;
  /// Returns whether it is time for the next call of `move_groups`.
  [[nodiscard]] bool groups_due() const { return move_groups && steady_ms() >= next_groups_ms_; }

  /// Makes next_in_turn() begin with the present backlog of all sources, in timestamp order.
  void merge_backlog();
  /// Returns whether next_in_turn() may find a record without a wait().
  [[nodiscard]] bool has_news() const;
  /// Reads the next record and returns its source, or null at the end of a round. The call after a
  /// null begins the next round.
  ///
  /// A deleted topic is an error, unless --retry is given or only --include selected the topic. In
  /// those cases the round ends, and end_round() returns false.
  [[nodiscard]] Result<PartitionReader*> next_in_turn();
  /// Does the work between two rounds. `caught_up` says that no record is waiting. Returns false if
  /// the attempt must end because topics or partitions have changed.
  [[nodiscard]] Result<bool> end_round(bool caught_up);
  /// Waits for records, for the caller's events in `set`, or for the next timed work. Pass the same
  /// `caught_up` as to end_round(). Returns true to go on with the next round. Returns false after
  /// a signal, or if no record was replayed for the time of --timeout.
  [[nodiscard]] Result<bool> wait(bool caught_up, WaitSet set = {});

 private:
  void begin_next_merge();
  [[nodiscard]] Result<PartitionReader*> next_merged();
  [[nodiscard]] Result<void> commit(bool caught_up);

  ReplaySources& sources_;
  ReplayCheckpoints& checkpoints_;
  Restarts& restarts_;
  const ReplayOptions& options_;
  const std::optional<std::int64_t> timeout_ms_;
  std::optional<BacklogMerge> merge_;       ///< It is set until the backlog is read.
  std::vector<PartitionReader*> merged_;    ///< `merge_` reads these sources.
  std::vector<PartitionReader*> unmerged_;  ///< These wait for a later merge.
  bool round_has_input_ = false;            ///< The merge has returned a record in this round.
  /// This is the source whose turn it is.
  std::list<ReplaySource>::iterator turn_ = sources_.begin();
  /// The turn ends once PartitionReader::bytes() reaches this and a batch is complete. It is -1
  /// before the turn begins.
  std::int64_t turn_end_ = -1;
  std::int64_t records_seen_ = 0;  ///< This is ReplayTally::records as of the last wait().
  std::int64_t last_record_ms_ = steady_ms();
  std::int64_t next_groups_ms_ = 0;
  /// This is when the progress meter next needs the log ends.
  std::int64_t next_backlog_ms_ = 0;
};

}  // namespace spool
