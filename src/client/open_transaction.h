#pragma once
/// Describes a transaction that is open in a partition, and aborts one that hangs, for the command
/// `spool topics abort`. A transaction hangs if its coordinator does not know that it is open
/// there. No marker will then end it, and it blocks read_committed consumers.

#include <cstdint>
#include <optional>
#include <string>

#include "client/connection.h"
#include "protocol/txn_record.h"
#include "record/marker.h"

namespace spool::client {

/// A transaction that has records in the partition `at`, but no commit or abort marker yet.
struct OpenTransaction {
  TopicPartition at;
  kafka::TxnProducer producer;
  std::int32_t coordinator_epoch = -1;  ///< That of the producer's last marker in `at`, or -1.
  Offset first;                         ///< The offset of the transaction's first record in `at`.
  TimestampMs since;                    ///< The timestamp of its last record there.
  /// The transactional ID under which the coordinator knows it. Empty if the transaction hangs.
  std::string id;
  kafka::TxnState state = kafka::TxnState::kDead;  ///< The coordinator's state, if `id` is set.
  std::optional<TimestampMs> began = {};           ///< The start by the coordinator's clock.
};

/// Returns the marker that aborts the transaction in its partition.
[[nodiscard]] TxnMarker abort_marker(const OpenTransaction& transaction);

/// Sends that marker to the partition's leader in a WriteTxnMarkers request. This bypasses the
/// coordinator, so use it only for a hanging transaction.
[[nodiscard]] Result<void> abort_hanging(Connection& leader, const OpenTransaction& transaction);

}  // namespace spool::client
