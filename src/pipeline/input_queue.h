#pragma once
/// The records that produce or replay has read, until their results are committed. To the code that
/// runs the program it is a Consumer like any other, so that code can read a record again.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "backend/consumer.h"
#include "pipeline/queued_record.h"

namespace spool {

/// For one thread.
class InputQueue final : public Consumer {
 public:
  /// Records with consecutive offsets, origins and lines.
  struct Run {
    Offset first;
    RecordOrigin origin;                      ///< of the first
    std::shared_ptr<const std::string> file;  ///< null in a replay
    std::int64_t line = 0;
  };
  /// The records that keep their order: a partition of a replay, or all the input of produce.
  struct Lane {
    TopicPartition at;
    Offset committed;
    Offset end;  ///< after the last record
    Buffer records = {};
    std::size_t cursor = 0;      ///< where the next one to be delivered begins
    std::size_t last_bytes = 0;  ///< of the last record
    std::deque<Run> runs = {};
    Fetcher* fetcher = nullptr;

    bool delivered_bad = false;  ///< the last record is bad input, and not for the program

    /// The run of a record that is not committed yet.
    [[nodiscard]] const Run& run_of(Offset offset) const;
    [[nodiscard]] RecordOrigin origin_of(Offset offset) const {
      const Run& run = run_of(offset);
      return {run.origin.source, run.origin.offset + (offset - run.first)};
    }
  };
  using Commit = std::function<Result<void>(const PartitionOffsets&, const CommitTarget&)>;
  using Mark = std::function<std::string(const TopicPartition&)>;

  InputQueue(ConsumerOptions given, Commit commit, Mark mark)
      : Consumer(std::move(given)), commit_(std::move(commit)), mark_(std::move(mark)) {}

  /// By partition. The caller adds them before the first fetcher is made.
  std::map<TopicPartition, Lane> lanes;
  /// Whether a lane that has delivered all is about to get more, so that a batch may wait for it.
  bool expects_more = false;

  void add(Lane& lane, Offset offset, const ProducerRecord& record, bool bad,
           const std::shared_ptr<const std::string>& file, std::int64_t line);
  /// Calls `each` with the last record of each run that begins below `next`, or with the last one
  /// below `next`.
  using EachLast = std::function<void(const RecordOrigin&, const RecordView&, bool bad)>;
  static void each_last(const Lane& lane, Offset next, const EachLast& each);
  /// Forgets the records below `next`.
  void drop(Lane& lane, Offset next);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t undelivered_bytes() const { return bytes_ - delivered_bytes_; }
  /// Of the records that are not committed.
  [[nodiscard]] std::int64_t records() const { return records_; }

  Result<TopicInfo> find_topic(const std::string& name) override;
  std::unique_ptr<Fetcher> fetcher(const TopicInfo& topic, PartitionId partition) override;
  Result<std::string> committed_metadata(const TopicPartition& at) override { return mark_(at); }
  Result<void> commit(const PartitionOffsets& offsets, const CommitTarget& target) override {
    return commit_(offsets, target);
  }

  // Its partitions are fixed, and no group shares them.
  Result<std::vector<TopicInfo>> list_topics() override { return std::vector<TopicInfo>(); }
  Result<std::optional<Uuid>> subscribe(const TopicInfo& /*topic*/,
                                        const std::vector<PartitionId>& /*partitions*/) override {
    return std::nullopt;
  }
  void unsubscribe(const std::string& /*topic*/) override {}
  std::set<std::string> deleted_topics(bool /*confirm*/) override { return {}; }
  Result<void> load_offsets(const std::vector<Fetcher*>& /*fetchers*/,
                            OffsetsQuery /*query*/) override {
    return {};
  }
  Result<PartitionOffsets> offsets_for_time(const std::vector<Fetcher*>& /*fetchers*/,
                                            TimestampMs /*time*/) override {
    return PartitionOffsets();
  }
  Result<bool> poll() override { return false; }
  void prepare_wait(WaitSet& /*wait*/) override {}
  Result<std::optional<Rebalance>> poll_group() override { return std::nullopt; }
  void release(const std::vector<TopicPartition>& /*partitions*/) override {}
  bool fully_assigned() const override { return true; }
  Result<PartitionOffsets> committed(const std::vector<TopicPartition>& /*partitions*/,
                                     bool /*stable*/) override {
    return PartitionOffsets();
  }
  Result<void> close() override { return {}; }

 private:
  class Reader;

  const Commit commit_;
  const Mark mark_;
  std::size_t bytes_ = 0;
  std::size_t delivered_bytes_ = 0;  ///< the sum of the lanes' cursors
  std::int64_t records_ = 0;
};

}  // namespace spool
