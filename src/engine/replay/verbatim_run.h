#pragma once
/// Runs `replay --verbatim`, which copies batches unchanged and at their own offsets to a
/// directory. ReplayAttempt calls it, and it uses VerbatimCopy for each partition.
///
/// A round copies every partition up to an end offset that was read beforehand. With --follow,
/// rounds repeat. Otherwise one round is normally enough. But compaction may meanwhile remove a
/// record whose newer value lies beyond that end, and then up to three more rounds follow.
///
/// An error in one of several topics leaves only that topic out (SourceTopics::refused). The source
/// may have deleted records before they were copied. The copy continues after such a gap only if
/// the copy has the same topic ID as the source.
///
/// With --groups, a snapshot holds the groups' offsets and the source's log ends at one moment. A
/// group's application may write output to other copied topics. So the group's offsets are
/// committed only once the copy has the output for all records below those offsets.
///
/// With --groups, transactions that are open at the end of the copy are also ended, so that
/// consumers can read past them. The next run removes these provisional markers.

#include <optional>
#include <vector>

#include "engine/replay/group_offset_sync.h"
#include "engine/replay/replay_follower.h"
#include "engine/replay/replay_verbatim.h"

namespace spool {

/// Returns whether a verbatim copy of other topics can go on after this error.
[[nodiscard]] bool concerns_one_topic(const Error& error);

/// This class is for one thread, and borrows its arguments. The sources and targets must be open.
class VerbatimRun {
 public:
  /// `groups` is null without --groups.
  VerbatimRun(ReplaySources& sources, ReplayTargets& targets, ReplayCheckpoints& checkpoints,
              GroupOffsetSync* groups, const ReplayOptions& options, RecordCounters& counters);

  /// Runs the rounds. Returns true if everything is copied. Returns false after a signal, and
  /// always with --follow, where `follower` does the work and the waiting between rounds.
  [[nodiscard]] Result<bool> run(ReplayFollower& follower);
  /// Returns whether a snapshot is waiting for move_groups().
  [[nodiscard]] bool has_offsets() const { return snapshot_.has_value(); }
  /// Commits the snapshot's offsets in the copy. All that was copied must be in a durable
  /// checkpoint. A group whose output may be missing from the copy is left out with a warning.
  ///
  /// With --follow, it commits nothing while the copy has an open transaction that began before the
  /// snapshot. It then keeps the snapshot for a later call.
  [[nodiscard]] Result<void> move_groups();

 private:
  /// This holds the state of one partition's copy.
  struct Copied {
    std::optional<Offset> to;  ///< This is the end of the last complete round.
    bool thinned = false;      ///< That round met offsets without a record.
    /// The copy has aborted a transaction that may be committed.
    bool outcome_unknown = false;
  };
  void continue_earlier_copies();
  [[nodiscard]] Result<bool> copy_rounds(ReplayFollower& follower);
  [[nodiscard]] Result<bool> copy_round(bool first);
  [[nodiscard]] Result<bool> copy_source(ReplaySource& source, bool first);
  [[nodiscard]] Result<bool> on_progress();
  [[nodiscard]] Result<bool> needs_another_round(int round, std::int64_t began_ms);
  [[nodiscard]] Result<void> choose_ends(bool groups_due);
  [[nodiscard]] Result<void> skip_topic(const std::string& topic, Error error);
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
  RecordCounters& counters_;
  VerbatimCopy copy_;
  ReplaySource* current_ = nullptr;  ///< This is the source that is being copied.
  std::vector<Copied> copied_;       ///< It is indexed by ReplaySource::index.
  /// The tally already includes this many records of `copy_`.
  std::int64_t counted_records_ = 0;
  std::int64_t counted_bytes_ = 0;  ///< The tally already includes this many bytes of `writer_`.
  /// This holds the offsets that are to be committed next.
  std::optional<SourceSnapshot> snapshot_;
  bool committed_late_ = false;  ///< A provisional marker has committed a transaction.
};

}  // namespace spool
