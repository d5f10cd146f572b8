#pragma once
/// Which offsets of the target hold which offsets of the source, so that --groups can translate
/// them, in this run or a later one. The resume file of a plain copy has them as notes:
///
///   ranges TOPIC PARTITION TEXT        of a source partition, as OffsetRanges::text() has it
///   moved KEY OFFSET                   what was last committed for a group and a target partition
///   filter last FILTER                 that of the run which saved the file
///   warned TOPIC offsets               the user knows that the restored topic has other offsets
///   origin TOPIC PARTITION FROM TO     in older files: where the copy begins

#include <optional>
#include <vector>

#include "engine/replay/group_offset_sync.h"
#include "engine/replay/replay_targets.h"

namespace spool {

/// For one thread. Borrows everything.
class OffsetSyncStore {
 public:
  /// After the sources are opened, and before the targets, because that tells what a killed run has
  /// stored. From then on the resume file keeps this up to date.
  OffsetSyncStore(ResumeFile& file, ReplaySources& sources, const ReplayTargets& targets,
                  const ReplayOptions& options);

  /// What is stored from now on is this run's.
  void begin_copying() { is_opening_ = false; }
  /// Everything below ReplaySource::done must be in a durable checkpoint.
  [[nodiscard]] Result<void> move_groups(GroupOffsetSync& groups);

 private:
  struct Copy {
    std::optional<OffsetRanges> ranges;  ///< if it has a partition of its own
    bool after_commit = true;            ///< a checkpoint has come since the last of them
  };
  void note_stored(const StoredRun& run);
  void write_notes();
  void warn_of_changed_offsets();

  ResumeFile& file_;
  ReplaySources& sources_;
  const ReplayTargets& targets_;
  const ReplayOptions& options_;
  std::vector<Copy> copies_;  ///< by ReplaySource::index
  std::map<std::int32_t, ReplaySource*> by_number_;
  GroupOffsetSync::Notes notes_;  ///< of the resume file, but for the ranges of `copies_`
  std::uint32_t killed_filter_ = options_.filter;
  bool is_opening_ = true;
};

}  // namespace spool
