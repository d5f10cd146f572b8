#pragma once
/// Builds the next state of one partition in the staging folder, from the segments of the previous
/// backup that the source still has, and copies of the rest.

#include <optional>
#include <utility>
#include <vector>

#include "engine/backup/manifest.h"
#include "engine/backup/snapshot.h"

namespace spool::backup {

struct StagedPartition {
  SavedPartition saved;
  std::int64_t copied_bytes = 0;
  std::optional<Offset> damage = {};  ///< the first in the source
  /// The first offset that the previous backup has and the source should have, but does not.
  std::optional<Offset> lost = {};
  /// Ranges [from, to) of segments, or their ends, that only the previous backup has. spool may
  /// have deleted them, but so may a user.
  std::vector<std::pair<Offset, Offset>> dropped = {};
  /// The source's size limit has no room for the offsets below this one.
  Offset over_size_below = Offset(0);
};

/// `place` is in `staging`. If the backup is up to date, no folder is made, except for an internal
/// topic. `since` is when `previous` was taken.
[[nodiscard]] Result<StagedPartition> stage_partition(const LogEnv& backup, const LogEnv& staging,
                                                      const PartitionPlace& place,
                                                      const SourcePartition& source,
                                                      const SavedPartition& previous,
                                                      TimestampMs since = TimestampMs(0));
/// Stages a partition of the previous backup as it is.
[[nodiscard]] Result<void> stage_previous(const LogEnv& backup, const LogEnv& staging,
                                          const std::string& name, const SavedPartition& previous);

/// Must precede appending to a staged partition: its segments may be those of the previous backup.
[[nodiscard]] Result<void> begin_additions(const LogEnv& staging, const PartitionPlace& place);
/// Lists what was appended since.
[[nodiscard]] Result<void> note_additions(Fs& fs, const std::string& dir, SavedPartition& saved);

}  // namespace spool::backup
