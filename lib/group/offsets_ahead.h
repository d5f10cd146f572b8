#pragma once
/// A Kafka client notices a committed offset beyond the log end only until the log has grown past
/// it. So a standalone broker looks for such offsets before it accepts records, and for
/// those that local writers have already passed.

#include <map>
#include <string>
#include <vector>

#include "group/offset_store.h"

namespace spool {

/// A warning for each group that has any.
[[nodiscard]] std::vector<Diagnostic> offsets_ahead(
    Store& store, const std::map<std::string, GroupRecord>& groups);

/// The same for a local writer that is about to append to a compacted topic, if a partition of that
/// is a copy that nobody has written to. Compaction may later remove the records that the commits
/// name as their witnesses.
[[nodiscard]] std::vector<Diagnostic> offsets_ahead_of_copy(Store& store, const TopicInfo& topic);

}  // namespace spool
