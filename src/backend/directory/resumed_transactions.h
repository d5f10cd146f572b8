#pragma once
/// The checkpoints of `produce --resume --transaction` in a directory. Each is a transaction:
///
///   1. write the held records, and sync them;
///   2. save the checkpoint as pending, with the producer and its last offset in each partition;
///   3. commit;
///   4. save the checkpoint as done.
///
/// A run that finds a pending checkpoint reads the outcome from the marker after those offsets.
///
/// These batches have the producer id of their transaction, so UncheckpointedTail cannot tell from
/// them that a resume file is outdated. The directory has a count of the job's commits for that.

#include <map>

#include "backend/directory/restore_watch.h"
#include "backend/directory/transaction.h"
#include "backend/resume/uncheckpointed_tail.h"

namespace spool {

/// Before any run with a resume file, with or without transactions: settles a pending checkpoint,
/// and checks that the file knows all commits. Converts the file of a cluster.
[[nodiscard]] Result<void> settle_transactions(Store& store, ResumeFile& file);

/// For one thread. Borrows everything.
class ResumedTransactions {
 public:
  ResumedTransactions(Store& store, ResumeFile& file, UncheckpointedTail& tail,
                      RestoreWatch& watch);

  [[nodiscard]] Result<void> hold(const TopicInfo& topic, PartitionId partition, Bytes batch);
  [[nodiscard]] bool holds_records() const { return !transaction_.empty(); }
  /// Commits the held records together with `input`. After an error only another run can
  /// tell the outcome.
  [[nodiscard]] Result<void> commit(const InputProgress& input);
  [[nodiscard]] Result<void> close() { return transaction_.close(); }

 private:
  [[nodiscard]] Result<void> save_pending(const InputProgress& input,
                                          const kafka::TxnProducer& producer,
                                          const PartitionOffsets& last);

  Store& store_;
  ResumeFile& file_;
  UncheckpointedTail& tail_;
  RestoreWatch& watch_;
  client::Transaction transaction_;
  std::map<TopicPartition, std::int64_t> uncounted_;  ///< held records that `tail_` has not counted
};

}  // namespace spool
