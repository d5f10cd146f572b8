#pragma once
/// Converts between offsets and numbers of records, in a directory or a cluster.

#include <memory>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "log/deletion.h"

namespace spool {

/// For one thread.
class RecordCounter {
 public:
  explicit RecordCounter(Backend& backend) : backend_(backend) {}

  /// Of the offsets [from, to). A cluster has to send the records, so the count is an upper bound
  /// once fetching has failed or has used up this counter's budget. Fails only if cancelled.
  [[nodiscard]] Result<RecordCount> count(const TopicInfo& topic, PartitionId partition,
                                          Offset from, Offset to);
  /// The offset of the first of the last `records` that a read_committed consumer sees, or the log
  /// start offset if there are fewer.
  [[nodiscard]] Result<Offset> start_of_last(const TopicInfo& topic, PartitionId partition,
                                             std::int64_t records);

 private:
  [[nodiscard]] Result<std::unique_ptr<PartitionReader>> open(const TopicInfo& topic,
                                                              PartitionId partition);

  Backend& backend_;
  std::unique_ptr<Consumer> consumer_;
  std::int64_t budget_bytes_ = std::int64_t{256} << 20;
  std::int64_t budget_ms_ = 10'000;
};

}  // namespace spool
