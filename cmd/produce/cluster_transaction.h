#pragma once
/// Transactions of produce and consume on a cluster: records are held back as for a directory
/// (client/transaction.h), and sent in one transaction when all of them are there. So the time that
/// the cluster gives a transaction runs only while they are sent.

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "client/held_batches.h"
#include "record/builder.h"
#include "remote/producer.h"
#include "remote/transactions.h"

namespace spool {

/// Not thread-safe.
class ClusterTransaction {
 public:
  ClusterTransaction();

  /// For the producer: a transactional id that nobody else has.
  [[nodiscard]] const std::string& id() const { return id_; }

  [[nodiscard]] Result<void> hold(remote::Producer::Topic& topic, PartitionId partition,
                                  TimestampMs timestamp, std::optional<std::string_view> key,
                                  std::optional<std::string_view> value,
                                  std::span<const HeaderView> headers);
  [[nodiscard]] std::int64_t records() const { return records_; }
  /// Whether a batch is full since the last true: time for another partition.
  [[nodiscard]] bool take_batch_done() { return std::exchange(batch_done_, false); }

  /// Sends all that is held; `also` adds what else belongs to it, such as how far a group has read.
  /// On an error readers of committed records see nothing of it, unless it is in_doubt(); it is
  /// held as before. `give_up` as for Producer::finish(). Always with the same producer.
  using Also = std::function<Result<void>(remote::Transactions& transactions)>;
  [[nodiscard]] Result<void> commit(remote::Producer& producer,
                                    const std::function<bool()>& give_up, const Also& also = {});
  /// Whether the last commit() ended before the cluster had said whether it is committed.
  [[nodiscard]] bool in_doubt() const { return in_doubt_; }
  /// After the last commit(), so that the next command finds what it brought.
  void wait_until_shown(const remote::Client::Options& client) const {
    if (committed_) remote::wait_until_shown(client, id_);
  }
  /// Lets go of what is held, to hold something else.
  void drop();

 private:
  struct Lane {
    remote::Producer::Topic* topic = nullptr;
    PartitionId partition;
    BatchBuilder builder;
  };
  [[nodiscard]] Result<void> seal(std::size_t number);
  [[nodiscard]] Result<void> send(remote::Producer& producer);

  const std::string id_;
  client::HeldBatches held_;
  std::vector<Lane> lanes_;
  std::map<std::pair<remote::Producer::Topic*, PartitionId>, std::size_t> lane_of_;
  std::int64_t records_ = 0;
  bool batch_done_ = false;
  bool begun_ = false;  ///< the cluster knows the producer
  bool committed_ = false;
  bool in_doubt_ = false;
};

}  // namespace spool
