#pragma once
/// Transactions in the files of a directory that no server has: their partitions, and how one ends,
/// whoever has begun it.
///
/// How a transaction ends is decided once, by its record in `__transaction_state` (txn_log.h) that
/// says PrepareCommit or PrepareAbort. From then on anybody may write the markers that follow, any
/// number of times, and who dies between two of them leaves the rest to the next one. A marker is
/// written under the append byte of its partition, and only while that record is the newest one of
/// its id: records of the id's next transaction come behind a newer one, so that no late marker can
/// end that.
///
/// A command writes under a transactional id of the directory's own, `spool-local-N`, whose byte in
/// `spool.locks` it holds as long as it lives. So an open transaction of such an id is abandoned
/// when its byte is free, and is ended by who meets it first.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "backend/directory/appender_cache.h"
#include "backend/directory/io_pool.h"
#include "backend/directory/txn_log.h"
#include "client/connection.h"
#include "io/range_locks.h"
#include "log/appender.h"
#include "store/store.h"

namespace spool::client {

/// The bytes of those who write in transactions.
inline constexpr unsigned kTxnSlotBits = 10;
[[nodiscard]] std::int64_t txn_slot_base();
[[nodiscard]] std::string txn_slot_id(std::int32_t slot);
/// nullopt for an id that is not of the directory's own.
[[nodiscard]] std::optional<std::int32_t> txn_slot_of(std::string_view id);

/// Not thread-safe.
class TxnFiles {
 public:
  /// `synced`: what is written is on disk before the log says that it is done; without it a power
  /// cut may leave a transaction open.
  TxnFiles(Store& store, bool synced);

  [[nodiscard]] TxnLog& log() { return log_; }
  [[nodiscard]] kafka::TxnTime now() const {
    return kafka::TxnTime(store_.env().clock.now().value());
  }

  /// nullptr where the topic is gone. The pointer is good until the next call.
  [[nodiscard]] Result<Appender*> appender(const TopicPartition& at);
  /// Creates the folders that these partitions lack, several at a time.
  [[nodiscard]] Result<void> create_missing(const std::set<TopicPartition>& partitions);
  /// All that was appended by appender() is on disk then, where it is to be `synced`.
  [[nodiscard]] Result<void> sync();
  /// Renews recovery points, and closes the partitions.
  [[nodiscard]] Result<void> close();

  /// Ends what is open of an id: as it was decided, else it is aborted. Nothing where nothing is.
  [[nodiscard]] Result<void> end(const std::string& id);
  /// Writes the markers of a transaction whose end is decided.
  [[nodiscard]] Result<void> finish(const std::string& id);

 private:
  [[nodiscard]] Result<const TopicInfo*> topic_of(const TopicPartition& at);

  std::set<TopicPartition> created_;  ///< create_missing() has dealt with these.
  Store& store_;
  const bool synced_;
  TxnLog log_;
  AppenderCache appenders_;
  IoPool pool_;
  std::map<std::string, TopicInfo> topics_;
  std::set<AppenderCache::Writer> unsynced_;
};

/// Ends the transactions of commands that died. Gives how many; 0 where we may not write to the
/// directory. Those of a broker's clients, or a server's, are for that to end, when it comes back.
/// `store` is open for writing.
[[nodiscard]] Result<int> end_abandoned(Store& store, const Connection::Options& server);

}  // namespace spool::client
