#pragma once
/// Remembers the group offsets that `replay --verbatim --groups` last committed in a target
/// directory. They are kept in the directory's file spool.copied-offsets. If a group's offset still
/// equals the saved one, no consumer or reset has moved the group since. The next replay may then
/// replace that offset, even with a lower one.

#include <map>
#include <string>

#include "store/store.h"

namespace spool {

/// This maps a key that names a group and a partition to the offset as text, for example "moved
/// orders-0/1a2b3c4d" to "1500". The hexadecimal part is a checksum of the group's name.
using CopiedOffsets = std::map<std::string, std::string>;

/// Returns the saved offsets. A missing or damaged file gives none, so that no group is moved back.
[[nodiscard]] CopiedOffsets read_copied_offsets(Store& store);
/// Durably saves the entries of `now` that differ from `before`, which is what the caller read
/// earlier. The file's other entries stay, because concurrent replays may have written them. Writes
/// nothing if no entry differs.
[[nodiscard]] Result<void> save_copied_offsets(Store& store, const CopiedOffsets& before,
                                               CopiedOffsets now);

}  // namespace spool
