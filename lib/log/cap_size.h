#pragma once
/// retention.bytes for a log whose segments began before it had that limit. Retention removes only
/// whole segments, so the newest records of a large one are copied to small ones, which replace it.

#include "log/retention.h"

namespace spool {

/// For after expire(), in a partition of ours that is not tiered; elsewhere it does nothing.
/// Durable on return. If the disk has no room for the copy, the expired bytes are freed first; a
/// crash then leaves them as damage until the next call.
[[nodiscard]] Result<Expired> cap_size(const LogEnv& env, const PartitionPlace& place);

}  // namespace spool
