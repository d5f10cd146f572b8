#pragma once
/// Ends the transactions that a copy has cut in two. Their producers will never write to the copy,
/// so they would hide all later records from its consumers.

#include <vector>

#include "backend/directory/open_transactions.h"

namespace spool::backup {

/// Those of one partition, without asking the transaction log.
[[nodiscard]] Result<std::vector<client::OpenTransaction>> unfinished_transactions(
    Store& store, const PartitionPlace& place);

/// Durable on return. Applies no retention.
[[nodiscard]] Result<void> append_markers(const LogEnv& env, PartitionPlace place,
                                          const std::vector<TxnMarker>& markers);

/// For the staged partitions of a snapshot. A transaction whose commit was decided gets its missing
/// markers, because it may already be visible in other partitions. All others are aborted.
[[nodiscard]] Result<void> close_staged_transactions(Store& staging);

}  // namespace spool::backup
