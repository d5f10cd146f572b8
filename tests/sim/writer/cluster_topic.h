#pragma once
/// A topic of the simulated cluster: logs, leaders and producer state as in Kafka.

#include <deque>

#include "base/uuid.h"
#include "log/producers.h"
#include "topic.h"

namespace spool::sim {

class ClusterTopic final : public Topic {
 public:
  /// The longest time without a leader.
  static constexpr std::int64_t kElectionMaxMs = 20 * kSecond;

  struct Partition {
    struct Aborted {
      std::int64_t producer_id = 0;
      Offset first;
      Offset marker;
    };
    int leader = 0;           ///< -1 during an election
    bool restarting = false;  ///< the transaction coordinator skips its markers
    std::int32_t epoch = 0;
    std::map<std::int32_t, Offset> epoch_starts{{0, Offset(0)}};
    Offset start;
    std::vector<std::string> batches;         ///< as they were appended
    std::map<Offset, std::string> compacted;  ///< what is left of some of them, if anything
    Offset served;  ///< the end of the furthest batch that a fetch has ever returned
    /// By producer id, the newest epoch of the batches that truncation has removed.
    std::map<std::int64_t, std::int16_t> lost_epochs;

    // These follow from `batches`.
    Offset end;
    Producers producers;
    std::map<std::int64_t, Offset> open;  ///< the first offsets of transactions
    std::vector<Aborted> aborted;

    void note(const std::string& batch);
    [[nodiscard]] Offset stable() const;
    /// Empty if the batch was compacted away.
    [[nodiscard]] const std::string& visible(const std::string& batch) const;
    /// The answer to OffsetForLeaderEpoch.
    [[nodiscard]] std::pair<std::int32_t, Offset> end_of_epoch(std::int32_t wanted) const;
  };

  ClusterTopic(World& world, std::string topic, int partitions, int brokers);

  void append(int partition, std::string batch) override;
  void trim(int partition) override;
  void compact(int partition) override;
  /// An unclean election.
  bool truncate(int partition) override;
  std::vector<Record> history(int partition) override {
    return committed_records(at(partition).batches);
  }
  std::vector<Record> readable(int partition) override;
  int size() const override { return static_cast<int>(partitions_.size()); }
  void add_partition() override;

  /// An unclean election that loses only records of the producer's open transaction, and what
  /// others wrote after them. False if the partition has no such records.
  bool lose_uncommitted(int partition, std::int64_t producer_id, std::int16_t producer_epoch);
  /// Compaction removes the last batches whole, as when their tombstones have expired.
  void empty_tail(int partition);
  /// Begins a leader epoch, sometimes after a time without a leader.
  void elect(int partition);
  /// The only replica is away for `ms`. While it shuts down, it may still answer clients.
  void restart(int partition, std::int64_t ms);
  [[nodiscard]] Partition& at(int index) { return partitions_.at(static_cast<std::size_t>(index)); }

  const std::string name;
  const Uuid id;

 private:
  /// The log ends before the batch of that index, under a new leader.
  void cut_back(int partition, std::size_t cut);

  World& world_;
  const int brokers_;
  std::deque<Partition> partitions_;  ///< events refer to them
};

}  // namespace spool::sim
