#pragma once
/// Tracks which target offsets hold which source offsets, so that `replay --groups` can translate a
/// group's offset in this run or a later one. ReplayAttempt owns it, if records are copied without
/// a program. For each source partition it keeps a list of ranges (OffsetRanges), such as "the
/// source offsets [0, 100) were copied to [500, 540)".
///
/// Each range names its filter, which is a checksum of the options that selected its records, such
/// as --grep. Translating an offset inside a range may require counting the selected source records
/// again, and the count is only right with the same filter.
///
/// The state is saved as notes in the resume file. Lower-case words are literal:
///
///   ranges TOPIC PARTITION TEXT       the OffsetRanges::text() of a source partition
///   moved TOPIC-PARTITION/CRC OFFSET  the offset that a replay last committed in a target
///                                     partition, for the group whose name has the checksum CRC
///   filter last FILTER                the filter of the last run that saved the file
///   warned TOPIC offsets              move_groups() has given its warning for this topic
///   origin TOPIC PARTITION FROM TO    the source and target offsets at which the copy begins;
///                                     only older files have this note

#include <optional>
#include <vector>

#include "engine/replay/group_offset_sync.h"
#include "engine/replay/replay_targets.h"

namespace spool {

/// This class is for one thread, and borrows its arguments.
class OffsetSyncStore {
 public:
  /// Loads the notes, and sets two callbacks of `file`: one adds stored records to the ranges, and
  /// one rewrites the notes before each checkpoint. Construct it after opening the sources and
  /// before opening the targets. Opening a target reports the records that a killed run stored
  /// after its last checkpoint, and the ranges must include them.
  OffsetSyncStore(ResumeFile& file, ReplaySources& sources, const ReplayTargets& targets,
                  const ReplayOptions& options);

  /// Ends the opening of the targets; call it before sending the first record. Records that are
  /// reported as stored before this call are a killed run's, so their ranges get that run's filter.
  /// Later ranges get this run's filter.
  void begin_copying() { is_opening_ = false; }
  /// Reads the groups' offsets on the source, and commits their translations on the target. All
  /// records that were sent must be in a durable checkpoint.
  ///
  /// A replay from a backup directory to a cluster is how a user restores topics. If such a topic's
  /// records get new offsets, this warns once, because a consumer that stores its offsets outside
  /// Kafka may then skip records.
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
