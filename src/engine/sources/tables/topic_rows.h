#pragma once
/// Reads the committed records of the topic that a job with --from-table writes. The topic is the
/// job's only memory of the table, so no second copy can disagree with it.

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "backend/partition_reader.h"
#include "engine/sources/tables/key_index.h"

namespace spool {

class TopicRows {
 public:
  /// Borrows `backend`. `on_batch` is called often during a long read.
  TopicRows(Backend& backend, TopicInfo topic, std::function<Result<void>()> on_batch)
      : backend_(backend), topic_(std::move(topic)), on_batch_(std::move(on_batch)) {}

  /// Learns where the partitions end. Call it before a read that must see the latest commit.
  [[nodiscard]] Result<void> refresh();
  /// Returns whether the topic has lost its oldest offsets.
  [[nodiscard]] bool is_cut() const;

  /// The record has a key. False ends the read.
  using OnRecord = std::function<Result<bool>(PartitionId, const RecordView&)>;
  /// Returns false if `on_record` has.
  [[nodiscard]] Result<bool> read_all(const OnRecord& on_record);
  /// Returns the last value of `key` in that partition, which is valid until the next call. It
  /// searches from the end, and indexes what it passes, so a run reads no record twice for this.
  [[nodiscard]] Result<std::optional<std::string_view>> last_value(PartitionId id,
                                                                   std::string_view key);
  /// Frees the memory of last_value().
  void forget_offsets();

 private:
  struct Partition : PartitionReader {
    using PartitionReader::PartitionReader;
    std::optional<std::pair<Offset, Offset>> indexed;
  };

  [[nodiscard]] Result<bool> read(Partition& partition, Offset from, Offset to,
                                  const OnRecord& on_record);

  Backend& backend_;
  const TopicInfo topic_;
  const std::function<Result<void>()> on_batch_;
  std::unique_ptr<Consumer> consumer_;
  std::map<PartitionId, Partition> partitions_;
  KeyIndex offsets_;  ///< It has the offset after each key's last record in the indexed ranges.
};

}  // namespace spool
