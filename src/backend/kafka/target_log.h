#pragma once
/// What a cluster shows of the partitions that a resume file speaks of. Only read(), record_at()
/// and find_producer() need the right to read them.

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "backend/kafka/kafka_backend.h"
#include "backend/resume/checkpoint.h"
#include "backend/resume/stored_batches.h"
#include "client/cluster/raw_batches.h"

namespace spool {

/// For one thread.
class TargetLog final : public StoredBatches {
 public:
  /// Without a session librdkafka asks, which knows neither leader epochs nor producer ids. A
  /// session must have found the topics.
  TargetLog(KafkaBackend& backend, std::shared_ptr<remote::Session> session)
      : backend_(backend), session_(std::move(session)) {}

  Result<Bounds> bounds(const TopicInfo& topic, PartitionId partition) override;
  Result<void> read(const TopicInfo& topic, PartitionId partition, Offset from,
                    const Visit& visit) override;
  Result<Restores> restores(const std::string& topic) override;

  enum class Edge : std::uint8_t { kStart, kEnd, kLastStable };
  /// `epochs` gets those that are known.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> offsets(
      const std::vector<TopicPartition>& partitions, Edge edge,
      std::map<TopicPartition, Epoch>* epochs = nullptr);
  /// Whether the connections were closed since the last call, as a restore of the target requires.
  /// That shows only after a request for the log ends.
  [[nodiscard]] bool take_reconnected();
  /// Where the records of a leader epoch end now, if that is known.
  [[nodiscard]] Result<std::optional<Offset>> end_of_epoch(const TopicPartition& at, Epoch epoch);

  /// Lets the calls of record_at() with `committed` that will follow share their requests. The
  /// offset must be stable.
  void expect(const TopicPartition& at, Offset offset);
  void expect_nothing() { expected_.clear(); }
  /// The checksum of the record at an offset below the log end, whatever became of its transaction,
  /// or only if that was `committed`. A marker counts only for the former. nullopt if there is
  /// none. Errc::kDenied.
  [[nodiscard]] Result<std::optional<std::uint64_t>> record_at(const TopicPartition& at,
                                                               Offset offset, bool committed);

  struct Search {
    std::optional<Offset> found;  ///< a committed batch of the producer
    bool others = false;          ///< other producers have committed transactions there
    bool complete = true;         ///< false: it could not be read, or `budget` ran out
  };
  /// Searches [from, to), and takes the bytes read from `budget`. What the `job` has stored
  /// in a directory counts too.
  [[nodiscard]] Result<Search> find_producer(const TopicPartition& at, Offset from, Offset to,
                                             std::int64_t producer_id, std::int64_t job,
                                             std::int64_t& budget);

 private:
  [[nodiscard]] Result<void> await_stable(const TopicPartition& at, Offset offset);
  [[nodiscard]] Result<std::optional<std::uint64_t>> read_by_librdkafka(const TopicPartition& at,
                                                                        Offset offset,
                                                                        bool committed);

  KafkaBackend& backend_;
  const std::shared_ptr<remote::Session> session_;
  std::map<std::pair<TopicPartition, Offset>, remote::RawBatches> expected_;
  std::int64_t disconnections_ = 0;
};

}  // namespace spool
