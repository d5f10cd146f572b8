#pragma once
/// Transactions that hold up readers of committed records, for who looks after a cluster.

#include <vector>

#include "client/cluster/raw_topic.h"
#include "client/open_transaction.h"

namespace spool::remote {

/// Those that are open in these partitions, by partition and first offset. Who is to end each is
/// asked of all servers.
[[nodiscard]] Result<std::vector<client::OpenTransaction>> open_transactions(
    RawTopic& topic, const std::vector<PartitionId>& partitions);

/// As client::end_transaction() does for a directory: in all its partitions where a coordinator
/// knows of it, else in this one.
[[nodiscard]] Result<void> end_transaction(RawTopic& topic,
                                           const client::OpenTransaction& transaction);

}  // namespace spool::remote
