#pragma once
/// Holds the offset and time indexes of a served log against its batches, and rebuilds them.

#include "log/place.h"

namespace spool {

/// Reads only batch headers, so the batches must have been verified. False where the segment is
/// gone or does not read. `closed`: it takes no more batches.
[[nodiscard]] bool indexes_are_wrong(const LogEnv& env, const PartitionPlace& place, Offset base,
                                     bool closed);

/// Rebuilds those of a closed segment if they are still wrong once nobody can change it. Does
/// nothing beside a compaction.
[[nodiscard]] Result<void> mend_indexes(const LogEnv& env, const PartitionPlace& place,
                                        Offset base);

}  // namespace spool
