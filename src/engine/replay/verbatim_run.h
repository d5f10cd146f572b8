#pragma once
/// `replay --verbatim`: copies the batches of all sources to a directory, in rounds. With --groups,
/// the offsets of a SourceSnapshot are saved only once every partition is copied and stable up to
/// that moment's end.
///
/// If compaction removes a key during a run, the run continues to the key's newer value. A copy
/// continues past a gap only if it has the source's topic ID.

#include <optional>
#include <vector>

#include "engine/replay/group_offset_sync.h"
#include "engine/replay/replay_follower.h"
#include "engine/replay/replay_verbatim.h"

namespace spool {

/// Whether a verbatim copy of other topics can go on after this error.
[[nodiscard]] bool concerns_one_topic(const Error& error);

/// For one thread. Borrows everything.
class VerbatimRun {
 public:
  /// The sources and targets must be open. `groups` is null without --groups.
  VerbatimRun(ReplaySources& sources, ReplayTargets& targets, ReplayCheckpoints& checkpoints,
              GroupOffsetSync* groups, const ReplayOptions& options, RecordCounters& account);

  /// Returns whether all is copied, which with -f it never is.
  [[nodiscard]] Result<bool> run(ReplayFollower& follower);
  /// Whether move_groups() has any offsets.
  [[nodiscard]] bool has_offsets() const { return moment_.has_value(); }
  /// Everything below ReplaySource::done must be in a durable checkpoint.
  [[nodiscard]] Result<void> move_groups();

 private:
  struct Copied {
    std::optional<Offset> to;  ///< the limit of the last complete round
    bool thinned = false;      ///< that round has passed offsets without a record
    bool in_doubt = false;     ///< the copy has aborted a transaction of unknown outcome
  };
  [[nodiscard]] Result<bool> copy_rounds(ReplayFollower& follower);
  [[nodiscard]] Result<bool> copy_round(bool first);
  [[nodiscard]] Result<bool> copy_source(ReplaySource& source, bool first);
  [[nodiscard]] Result<bool> note_progress();
  [[nodiscard]] Result<bool> needs_another_round(int round, std::int64_t began_ms);
  [[nodiscard]] Result<void> choose_ends(bool groups_due);
  [[nodiscard]] Result<void> leave_out(const std::string& topic, Error error);
  [[nodiscard]] Result<void> follow_limits(const ReplaySource& source);
  [[nodiscard]] Result<void> close_transactions();
  [[nodiscard]] std::string missing_results(const GroupRecord& group) const;
  [[nodiscard]] Result<GroupOffsets> covered_offsets();

  ReplaySources& sources_;
  SourceTopics& from_ = sources_.from();
  Consumer& consumer_ = *from_.consumer;
  ReplayTargets& targets_;
  Store& store_ = *targets_.backend().store();
  ReplayWriter& writer_ = *targets_.producer().directory();
  ReplayCheckpoints& checkpoints_;
  GroupOffsetSync* const groups_;
  const ReplayOptions& options_;
  RecordCounters& account_;
  VerbatimCopy copy_;
  ReplaySource* current_ = nullptr;
  std::vector<Copied> copied_;  ///< by ReplaySource::index
  std::int64_t counted_records_ = 0;
  std::int64_t counted_bytes_ = 0;
  std::optional<SourceSnapshot> moment_;  ///< the offsets that are to be saved next
  bool committed_late_ = false;           ///< a provisional marker has committed a transaction
};

}  // namespace spool
