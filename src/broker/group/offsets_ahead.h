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
[[nodiscard]] std::vector<std::string> offsets_ahead(
    Store& store, const std::map<std::string, GroupRecord>& groups);

}  // namespace spool
