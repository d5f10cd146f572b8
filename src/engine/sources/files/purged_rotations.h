#pragma once
/// Detects that a log's rotations may have been deleted before `spool produce --resume` saw them,
/// as when the job runs too seldom. FileTracker calls it in each scan, and warns the user. With
/// --after it is not called, because spool then removes the known files itself.
///
/// Logrotate deletes the oldest rotation first. So nothing is missing as long as one file of the
/// log that an earlier scan recorded (a tracked file) still exists, under any name.

#include <vector>

#include "engine/sources/files/file_identity.h"

namespace spool {

/// Rotations may be missing between these two files of one log.
struct RotationGap {
  const TrackedFile* last_known = nullptr;  ///< The newest file that the previous scan knew.
  const FoundFile* first_new = nullptr;     ///< The oldest rotation that is new in this scan.
};

/// Returns a gap for each log that has new rotations, while none of its tracked files is left.
///
/// `files` are the tracked files, `active_paths` is their index, and `snapshot` is this scan's
/// listing. `identities` says which tracked files the scan has found again, and which listed files
/// are new. Call this before `files` is updated from `identities`. The result points into `files`
/// and `snapshot`.
///
/// `finished` says that files are written once, as uploads are. An argument's match such as
/// data.2.csv may then be just another upload. It counts as a rotation only with a further sign of
/// a log, such as an earlier rotation, or logrotate's naming: app.log.1 beside app.log.
[[nodiscard]] std::vector<RotationGap> find_rotation_gaps(const std::vector<TrackedFile>& files,
                                                          const ActivePathIndex& active_paths,
                                                          const FileSnapshot& snapshot,
                                                          const Identities& identities,
                                                          bool finished);

}  // namespace spool
