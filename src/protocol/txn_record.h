#pragma once
/// What is stored of a transactional id: a record of `__transaction_state`
/// (protocol/messages/txn_log.h) as a value that owns its strings. A server's coordinator and the
/// commands that work on a directory without one mean the same by it.

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/result.h"
#include "group/offset_store.h"
#include "protocol/messages/txn_log.h"

namespace spool::kafka {

inline constexpr std::string_view kTransactionTopic = "__transaction_state";
/// Small, because each local command that begins a transaction reads what is not compacted yet.
inline constexpr std::string_view kTransactionSegmentBytes = "1048576";

/// Milliseconds since 1970.
using TxnTime = std::chrono::milliseconds;

/// The greatest epoch that a producer gets: the next one is left for the marker that ends its last
/// transaction.
inline constexpr std::int16_t kTxnEpochMax = INT16_MAX - 1;

/// As the log and ListTransactions have them. An id is in one of the Prepare states from the moment
/// at which it is decided how the transaction ends, until all its partitions have their markers.
///
///   Empty, CompleteCommit, CompleteAbort --partition added--> Ongoing
///   Ongoing --end--> PrepareCommit, PrepareAbort --markers on disk--> CompleteCommit,
///   CompleteAbort Ongoing --time-out, or another producer--> PrepareAbort, under a newer epoch
///   CompleteCommit, CompleteAbort --another producer--> Empty
enum class TxnState : std::int8_t {
  kEmpty = 0,
  kOngoing = 1,
  kPrepareCommit = 2,
  kPrepareAbort = 3,
  kCompleteCommit = 4,
  kCompleteAbort = 5,
  kDead = 6,               ///< a broker's, never stored
  kPrepareEpochFence = 7,  ///< a broker's, never stored
};
[[nodiscard]] std::string_view txn_state_name(TxnState state);

struct TxnProducer {
  std::int64_t id = -1;
  std::int16_t epoch = -1;
  bool operator==(const TxnProducer&) const = default;
};

/// What is stored of a transactional id.
struct TxnRecord {
  TxnProducer producer;  ///< in a Prepare state: as its markers have it
  std::int64_t previous_producer_id = -1;
  /// In a Prepare state: who it is afterwards, epochs being used up.
  std::int64_t next_producer_id = -1;
  std::int32_t timeout_ms = 0;
  TxnState state = TxnState::kEmpty;
  std::set<TopicPartition> partitions;
  TxnTime updated{0};
  std::optional<TxnTime> started;
  /// 2: the end of the last transaction has raised the epoch, and told its producer so. 1: a
  /// timeout or the producer's own init has raised it, and it may ask for it. 0: neither.
  std::int16_t client_version = 0;
  bool operator==(const TxnRecord&) const = default;

  [[nodiscard]] bool prepared() const {
    return state == TxnState::kPrepareCommit || state == TxnState::kPrepareAbort;
  }
  [[nodiscard]] bool completed() const {
    return state == TxnState::kCompleteCommit || state == TxnState::kCompleteAbort;
  }
  /// Whether it may have something in a partition that has no end yet.
  [[nodiscard]] bool open() const { return state == TxnState::kOngoing || prepared(); }
  /// The markers of a Prepare state are on disk.
  void complete(TxnTime now);
};

struct TxnKeyValue {
  std::string key;
  std::optional<std::string> value;  ///< none: a tombstone
};
/// The record as the topic has it.
[[nodiscard]] Result<TxnKeyValue> encode_transaction(std::string_view id, const TxnRecord* record);
[[nodiscard]] Result<TxnRecord> decode_transaction(std::string_view value);

}  // namespace spool::kafka
