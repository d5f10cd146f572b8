#pragma once
/// Where the local tier of a cluster's partition begins.

#include "backend/backend.h"
#include "group/offset_store.h"

namespace spool {

/// The leader has the records below this offset only in its tiered store. Not for a directory.
[[nodiscard]] Result<Offset> leader_local_start(Backend& backend, const TopicPartition& at);

}  // namespace spool
