#pragma once
/// Compaction or offloading of closed segments, in a process of its own: the line that appends goes
/// on beside it, and a command that is done does not wait. The process is `spool topics compact
/// --if-due`; it is of no terminal and has none of our descriptors, so nobody waits for its end
/// either. What it could not do it leaves in the partition's folder (store/upkeep.h), and the next
/// one who asks is told. A container or a service kills it when the command ends; there the command
/// waits for it.

#include "log/place.h"

namespace spool {

/// As LogEnv::compact_later. At most one process a second for a partition; what comes meanwhile is
/// kept for a later call, or for the end. Thread-safe.
void compact_in_background(const LogEnv& env, const PartitionPlace& place);

/// For the end of the program: starts what was kept, and waits where the work would be killed.
void compact_what_was_kept();

}  // namespace spool
