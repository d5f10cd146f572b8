#pragma once
/// Transactions that hold up readers of committed records, for who looks after a directory.

#include <cstdint>
#include <string>
#include <vector>

#include "backend/directory/txn_log.h"
#include "client/open_transaction.h"
#include "store/store.h"

namespace spool::client {

/// Those of a partition, by their first offsets. `known` is what the coordinator knows, and is
/// loaded when first needed. `thorough` reads the whole log after its newest producer snapshot,
/// which also finds the coordinator epoch that an abort needs.
[[nodiscard]] Result<std::vector<OpenTransaction>> open_transactions(
    Store& store, const PartitionPlace& place, std::optional<TxnLog::All>& known, bool thorough);

/// Ends it: in all its partitions where somebody knows of it, as it was decided there, else by
/// aborting; one that hangs is aborted in this partition. Its producer can write to it no more.
[[nodiscard]] Result<void> end_transaction(Store& store, const OpenTransaction& transaction,
                                           const Connection::Options& server);

}  // namespace spool::client
