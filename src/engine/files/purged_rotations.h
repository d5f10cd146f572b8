#pragma once
/// Finds the logs whose rotations may have been purged before any run of `spool produce --resume`
/// saw them, as when the job runs too seldom. FileTracker calls it in each scan, and warns the
/// user. A rotator purges the oldest rotation first, so nothing is missing while any tracked file
/// of the log survives.

#include <vector>

#include "engine/files/file_identity.h"

namespace spool {

/// Rotations may be missing between these two files of one log.
struct RotationGap {
  const TrackedFile* last_known = nullptr;  ///< The newest file that the previous scan knew.
  const FoundFile* first_new = nullptr;     ///< The oldest rotation that is new in this scan.
};

/// Returns a gap for each log that has new rotations while all of its tracked files are lost.
/// `identities` has this scan's verdicts; call this before they are applied to `files`, into which
/// the result points. Pass `finished` if the files are written once, as uploads are. A number or a
/// date in a name is then not enough to make a file a rotation.
[[nodiscard]] std::vector<RotationGap> find_rotation_gaps(const std::vector<TrackedFile>& files,
                                                          const ActivePathIndex& active_paths,
                                                          const FileSnapshot& snapshot,
                                                          const Identities& identities,
                                                          bool finished);

}  // namespace spool
