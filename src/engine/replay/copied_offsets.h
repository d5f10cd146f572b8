#pragma once
/// Remembers the group offsets that `replay --verbatim --groups` last committed in a directory, in
/// its file spool.copied-offsets. While a group still has such an offset, no consumer or reset has
/// moved it there, so VerbatimRun may replace the offset even with a lower one.

#include <map>
#include <string>

#include "store/store.h"

namespace spool {

/// This maps a key for the group and partition to the offset as text, as GroupOffsetSync::Notes
/// does.
using CopiedOffsets = std::map<std::string, std::string>;

/// Returns the saved offsets. A missing or damaged file gives none, so that no group is moved back.
[[nodiscard]] CopiedOffsets read_copied_offsets(Store& store);
/// Durably saves the entries of `now` that differ from `before`, and keeps all others in the file,
/// which concurrent copies may have written. It writes nothing if no entry differs.
[[nodiscard]] Result<void> save_copied_offsets(Store& store, const CopiedOffsets& before,
                                               CopiedOffsets now);

}  // namespace spool
