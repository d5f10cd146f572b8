#pragma once
/// What the transaction coordinator is told and what it answers: plain values that own their
/// strings. Time is milliseconds since 1970 that never go back.

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "group/offset_store.h"
#include "protocol/errors.h"
#include "protocol/txn_record.h"

namespace spool::broker {

using kafka::TxnProducer;
using kafka::TxnRecord;
using kafka::TxnState;
using kafka::TxnTime;
/// The server's name for a request that is answered by a TxnReply.
using TxnToken = std::uint64_t;
using TxnTicket = std::uint64_t;

/// Kafka's broker settings.
struct TxnConfig {
  std::chrono::milliseconds max_timeout{900'000};        ///< transaction.max.timeout.ms
  std::chrono::milliseconds id_expiration{604'800'000};  ///< transactional.id.expiration.ms
  std::chrono::milliseconds retry_backoff{1000};         ///< after a disk has refused
};

/// InitProducerId.
struct TxnInit {
  TxnToken token = 0;
  std::string id;
  std::int32_t timeout_ms = 0;
  std::optional<TxnProducer> known;  ///< who the client was, when it goes on after an error
  /// For the coordinator: `known`, once its open transaction is being aborted.
  std::optional<TxnProducer> fenced = {};
  std::optional<std::int64_t> fresh_id = {};  ///< a producer id that was never given before
};

/// Partitions that a producer writes to, or that hold the offsets of a group.
struct TxnAdd {
  TxnToken token = 0;
  std::string id;
  TxnProducer producer;
  std::vector<TopicPartition> partitions;
  bool only_verify = false;  ///< they must be there already
};

struct TxnEnd {
  TxnToken token = 0;
  std::string id;
  TxnProducer producer;
  bool commit = false;
  bool raises_epoch = false;                  ///< EndTxn version 5 and later
  std::optional<std::int64_t> fresh_id = {};  ///< as of an init, where the epoch is the last one
};

using TxnEvent = std::variant<TxnInit, TxnAdd, TxnEnd>;

struct TxnReply {
  TxnToken token = 0;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  TxnProducer producer;                 ///< from now on; of an init and an end
  std::vector<TopicPartition> missing;  ///< of an add that verifies: those that are not there
};

/// Write it to the log, behind all that was to be written before, then tell stored(). Ticket 0:
/// nobody waits for the disk.
struct StoreTxn {
  TxnTicket ticket = 0;
  std::string id;
  std::optional<TxnRecord> value;  ///< none: a tombstone
};

/// From now on the producer may write to these, until its next marker.
struct AdmitProducer {
  TxnProducer producer;
  std::vector<TopicPartition> partitions;
};

/// Write the marker to each of these, tell written() when readers can see all of them, and marked()
/// when they are on disk. A partition that is gone needs none.
struct WriteMarkers {
  TxnTicket ticket = 0;
  TxnProducer producer;
  bool commit = false;
  std::vector<TopicPartition> partitions;
};

using TxnAction = std::variant<TxnReply, StoreTxn, AdmitProducer, WriteMarkers>;
using TxnActions = std::vector<TxnAction>;

}  // namespace spool::broker
