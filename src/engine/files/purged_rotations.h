#pragma once
/// Finds the logs whose rotations may have been purged before any run saw them. A rotator purges
/// the oldest first, so nothing is missing while a known generation survives.

#include <vector>

#include "engine/files/file_identity.h"

namespace spool {

struct RotationGap {
  const TrackedFile* last_known = nullptr;
  const FoundFile* first_new = nullptr;
};

/// `finished`: the files may be uploads, whose numbers and dates do not make them rotations.
[[nodiscard]] std::vector<RotationGap> find_rotation_gaps(const std::vector<TrackedFile>& files,
                                                          const ActivePathIndex& homes,
                                                          const FileSnapshot& snapshot,
                                                          const Identities& identities,
                                                          bool finished);

}  // namespace spool
