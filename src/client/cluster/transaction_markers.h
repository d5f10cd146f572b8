#pragma once
/// A transaction is over only when no partition has it open.
///
/// Kafka 4.3 takes a partition without a leader for deleted, and skips its marker (KAFKA-20734).
/// The next marker of that producer ID then decides those records, whatever its epoch. So a missing
/// marker is replaced by that of an empty transaction, which ends in the same way.
///
/// After EndTxn, the sender asks the leaders with DescribeProducers, and `consume -g --to` also
/// fetches a stable offset. That costs one to five requests with one leader, and a checkpoint stays
/// pending until then. A --resume job also aborts what is open beyond its checkpoint when it
/// starts, and `consume -g --to` does so before it gives up its transactional ID.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/cluster/native_transactions.h"

namespace spool::remote {

/// The places in which a transaction needs a marker.
struct TransactionParts {
  struct Offsets {
    std::string group;
    TopicPartition sample;  ///< one marker covers all offsets of a group
  };
  std::set<TopicPartition> partitions;
  std::optional<Offsets> offsets = {};

  [[nodiscard]] bool empty() const { return partitions.empty() && !offsets; }
};

/// For the session's thread. Each call waits for missing leaders as long as the session retries.
class TransactionMarkers {
 public:
  TransactionMarkers(Session& session, NativeTransactions& transactions)
      : session_(session), transactions_(transactions) {}

  /// After NativeTransactions::end() has succeeded: returns once all `parts` have their marker.
  [[nodiscard]] Result<void> confirm(const kafka::TxnProducer& producer, bool commit,
                                     const TransactionParts& parts);
  /// Those of `parts` that are open now, and still are after a pause.
  [[nodiscard]] Result<TransactionParts> missing(const kafka::TxnProducer& producer,
                                                 const TransactionParts& parts);
  /// Writes the markers that are missing(), under an epoch whose last transaction, if it had one,
  /// has ended in the same way.
  [[nodiscard]] Result<void> repair(const kafka::TxnProducer& producer, bool commit,
                                    TransactionParts parts);
  /// As repair(), if the partitions of the offsets are unknown, so that no request can tell whether
  /// their marker is missing. Any partition will do as the sample.
  [[nodiscard]] Result<void> end_offsets(const kafka::TxnProducer& producer, bool commit,
                                         const TransactionParts::Offsets& offsets);
  /// The first offsets of what the producer has open, under its epoch or an earlier one. A topic
  /// that is gone, or whose producers may not be described, has nothing open.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> open_from(
      const kafka::TxnProducer& producer, const std::set<TopicPartition>& partitions);

 private:
  [[nodiscard]] Result<void> end_again(const kafka::TxnProducer& producer, bool commit,
                                       const TransactionParts& parts);
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> ask_leaders(
      const kafka::TxnProducer& producer, const std::set<TopicPartition>& partitions);
  [[nodiscard]] Result<bool> is_unstable(const TransactionParts::Offsets& offsets);
  [[nodiscard]] Result<TransactionParts> open_parts(const kafka::TxnProducer& producer,
                                                    const TransactionParts& parts);

  Session& session_;
  NativeTransactions& transactions_;
  std::set<std::string> unchecked_;  ///< topics for which a leader has refused to answer
};

}  // namespace spool::remote
