#pragma once
/// A transaction that is open in a partition, and how to abort it on the partition's leader.

#include <cstdint>
#include <optional>
#include <string>

#include "client/connection.h"
#include "protocol/txn_record.h"
#include "record/marker.h"

namespace spool::client {

/// One that has no end yet in a partition.
struct OpenTransaction {
  TopicPartition at;
  kafka::TxnProducer producer;
  std::int32_t coordinator_epoch = -1;  ///< of the producer's last marker there
  Offset first;
  TimestampMs since;  ///< of its last record there
  /// Who is to end it, and how far that is; empty where nobody knows of it: it hangs.
  std::string id;
  kafka::TxnState state = kafka::TxnState::kDead;
  std::optional<TimestampMs> began = {};  ///< by its coordinator's clock
};

[[nodiscard]] TxnMarker abort_marker(const OpenTransaction& transaction);

/// Aborts one that nobody knows of, in its partition, which that server leads.
[[nodiscard]] Result<void> abort_hanging(Connection& leader, const OpenTransaction& transaction);

}  // namespace spool::client
