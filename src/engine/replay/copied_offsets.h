#pragma once
/// The group offsets that verbatim copies last committed in a directory. While a group still has
/// such an offset, no consumer and no reset has moved it there.

#include <map>
#include <string>

#include "store/store.h"

namespace spool {

/// Offsets as text, by a key for the group and partition.
using CopiedOffsets = std::map<std::string, std::string>;

/// Empty if the file is missing or damaged, so that no group is moved back.
[[nodiscard]] CopiedOffsets read_copied_offsets(Store& store);
/// Saves the entries that differ from `before`, and keeps those of other copies.
[[nodiscard]] Result<void> save_copied_offsets(Store& store, const CopiedOffsets& before,
                                               CopiedOffsets now);

}  // namespace spool
