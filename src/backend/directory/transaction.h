#pragma once
/// Records for any number of partitions, and the offsets of a group, that appear together or not at
/// all.
///
/// All of it is held back (held_batches.h) until commit(), and then written in one go: a reader of
/// committed records is never kept waiting by a slow input, and what is given up has left no trace.
/// Since all is still there, a transaction in whose middle a server comes or goes is aborted and
/// written again; only the moment in which its end is decided has to be asked about.
///
///   without a server                            with one
///   take a free `spool-local-N` (txn_files.h)   the same
///   end what its last owner left                InitProducerId
///   record: Ongoing, with all partitions
///   append batches, sync if several; offsets    Produce; TxnOffsetCommit
///   record: PrepareCommit, sync   <- decides -> EndTxn
///   markers, sync; record: CompleteCommit

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backend/consumer.h"
#include "backend/directory/dir_server.h"
#include "backend/directory/txn_files.h"
#include "backend/held_batches.h"
#include "client/group_calls.h"
#include "group/offset_store.h"
#include "io/range_locks.h"
#include "store/producer_ids.h"
#include "store/store.h"

namespace spool::client {

/// Not thread-safe.
class Transaction {
 public:
  /// `synced`: on disk when commit() returns; without it a power cut may leave less than all.
  Transaction(Store& store, const Connection::Options& server, bool synced);

  /// Takes a copy of a sealed batch of nobody.
  [[nodiscard]] Result<void> hold(const TopicInfo& topic, PartitionId partition, Bytes batch);
  /// Lets go of what is held, to hold something else.
  void drop() { held_.clear(); }
  [[nodiscard]] bool empty() const { return held_.empty(); }

  /// If set, each attempt to commit calls it once its records are on disk, before the outcome is
  /// decided. It gets the offset of the last record in each partition. An error aborts.
  std::function<Result<void>(const kafka::TxnProducer&, const PartitionOffsets&)> before_decision;

  /// What a group has consumed for it.
  struct Consumed {
    Committing who;
    bool by_server = false;  ///< a server keeps the group
    OffsetStore& offsets;
    std::vector<OffsetChange> changes;
    /// Asked before the offsets are written, where no server has the directory.
    std::function<Result<void>()> still;
  };
  /// Writes all that is held. It is let go when that succeeds; after an error nothing of it can be
  /// seen, and it may be tried again.
  /// With a group: Errc::kRebalancing when that is just changing hands. Errc::kConflict when it was
  /// reset.
  [[nodiscard]] Result<void> commit(const Consumed* consumed = nullptr);

  /// After an error of commit(): whether it was committed all the same, by a server that did not
  /// answer any more. commit() asks itself; this is for who wants to commit something else.
  [[nodiscard]] Result<bool> settle();
  /// After an error of commit(): whether nobody knows that, because the server has not said it.
  [[nodiscard]] bool in_doubt() const { return unknown_.has_value(); }
  /// After an error of commit(), where it is not to be tried again: what it may have begun is ended
  /// now, and not when this process ends or its time is up.
  [[nodiscard]] Result<void> abort();

  /// Renews the recovery points of what was written to.
  [[nodiscard]] Result<void> close() { return files_.close(); }

 private:
  struct Lane {
    TopicPartition at;
    std::optional<Uuid> topic_id;
    std::int32_t sequence = 0;  ///< the next one, in the attempt under way
  };
  [[nodiscard]] Result<void> take_slot();
  [[nodiscard]] Result<void> commit_here(const Consumed* consumed);
  [[nodiscard]] Result<void> write_here(const kafka::TxnRecord& record, const Consumed* consumed,
                                        bool single);
  [[nodiscard]] Result<void> commit_there(const Consumed* consumed);
  [[nodiscard]] Result<void> write_there(Connection& server, const Consumed* consumed);
  [[nodiscard]] Result<kafka::TxnRecord> next_record();
  [[nodiscard]] Result<void> each_stamped(
      const std::function<Result<void>(Lane& lane, MutableBytes batch)>& call);

  Store& store_;
  const std::function<bool()> give_up_;
  const std::string root_;
  const bool synced_;
  TxnFiles files_;
  ProducerIds ids_;
  RangeLocks locks_;
  Line server_;
  std::optional<std::int32_t> slot_;
  std::string id_;
  HeldBatches held_;
  std::vector<Lane> lanes_;
  std::map<TopicPartition, std::size_t> lane_of_;
  PartitionOffsets last_written_;  ///< by the attempt under way
  kafka::TxnProducer producer_;    ///< of the attempt under way
  std::uint64_t line_ = 0;         ///< the connection on which the server told us producer_
  /// Who asked for a commit, and does not know what came of it.
  std::optional<kafka::TxnProducer> unknown_;
  bool open_ = false;  ///< an attempt may have left something
};

}  // namespace spool::client
