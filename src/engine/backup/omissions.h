#pragma once
/// Names what a restore will not bring back. The manifest remembers it, so that later runs repeat
/// only what has changed.

#include <vector>

#include "engine/backup/manifest.h"
#include "engine/backup/snapshot.h"

namespace spool::backup {

/// The files that the snapshot leaves out, and the retention defaults of the source's broker.
[[nodiscard]] std::vector<Diagnostic> note_omissions(const LogEnv& source, const Snapshot& snapshot,
                                                     const Manifest& previous, Manifest& next);

}  // namespace spool::backup
