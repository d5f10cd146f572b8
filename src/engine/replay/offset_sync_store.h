#pragma once
/// Tracks which target offsets hold which source offsets while a replay copies records without a
/// program, so that --groups can translate offsets in this run or a later one. ReplayAttempt owns
/// it. It has OffsetRanges for each source partition, and saves them as notes in the resume file:
///
///   ranges TOPIC PARTITION TEXT      the OffsetRanges::text() of a source partition
///   moved KEY OFFSET                 the last commit for a group and a target partition
///   filter last FILTER               the ReplayOptions::filter of the run that saved the file
///   warned TOPIC offsets             the user was warned that a restored topic has other offsets
///   origin TOPIC PARTITION FROM TO   where the copy begins; only older files have it

#include <optional>
#include <vector>

#include "engine/replay/group_offset_sync.h"
#include "engine/replay/replay_targets.h"

namespace spool {

/// This class is for one thread, and borrows its arguments.
class OffsetSyncStore {
 public:
  /// Loads the notes, and sets the file's callbacks, which from then on report stored records and
  /// have the notes rewritten before each checkpoint. Construct it after the sources are opened and
  /// before the targets are, because opening those reports what a killed run has stored.
  OffsetSyncStore(ResumeFile& file, ReplaySources& sources, const ReplayTargets& targets,
                  const ReplayOptions& options);

  /// Ends the opening: records reported from now on were selected by this run's filter.
  void begin_copying() { is_opening_ = false; }
  /// Reads the groups' offsets on the source, and commits their translations on the target.
  /// Everything below ReplaySource::done must be in a durable checkpoint. It warns once if a backup
  /// was restored to a cluster with other offsets.
  [[nodiscard]] Result<void> move_groups(GroupOffsetSync& groups);

 private:
  struct Copy {
    /// It is unset if the records are repartitioned, or share their target with another topic.
    std::optional<OffsetRanges> ranges;
    bool after_commit = true;  ///< A transaction marker may follow the last range.
  };
  void on_stored(const StoredRun& run);
  void write_notes();
  void warn_of_changed_offsets();

  ResumeFile& file_;
  ReplaySources& sources_;
  const ReplayTargets& targets_;
  const ReplayOptions& options_;
  std::vector<Copy> copies_;  ///< It is indexed by ReplaySource::index.
  /// This finds a source by ReplaySource::number.
  std::map<std::int32_t, ReplaySource*> by_number_;
  /// This holds the file's notes, except for the ranges in `copies_`.
  GroupOffsetSync::Notes notes_;
  /// This is the filter of the previous run.
  std::uint32_t killed_filter_ = options_.filter;
  bool is_opening_ = true;
};

}  // namespace spool
