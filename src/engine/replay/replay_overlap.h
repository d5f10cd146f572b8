#pragma once
/// Decides whether a new job of `spool replay --resume` is about to copy records that the job of
/// another resume file has already stored. The command passes it to the backend as
/// ResumeOptions::likeness.

#include "engine/replay/replay_sources.h"

namespace spool {

/// Borrows the new replay's sources and options.
class ReplayOverlap {
 public:
  ReplayOverlap(const SourceTopics& from, const ReplayOptions& options)
      : from_(from), options_(options) {}

  /// Compares the new replay with the job whose resume file holds `saved`. The new one repeats that
  /// job if it starts below the saved position in a partition that both copy to the same topic. A
  /// period that begins at or after the end of the saved period repeats nothing. Returns:
  /// - kSameOptions if it repeats the job, and selects records with the same options;
  /// - kSameInput if only one of these is true, as when a start such as `--from 1h` has moved on;
  /// - kOtherInput if neither is, or the job has stored nothing from these partitions.
  [[nodiscard]] JobOverlap operator()(const ResumeState& saved);

 private:
  /// Returns where the new replay starts in each of its partitions, or nullopt if that is unknown.
  [[nodiscard]] const std::optional<PartitionOffsets>& starts();

  const SourceTopics& from_;
  const ReplayOptions& options_;
  std::optional<PartitionOffsets> starts_;
};

}  // namespace spool
