#pragma once
/// Reads topics for the facts that a rebuild needs, and that no offset or config shows.

#include <functional>

#include "backend/backend.h"
#include "backend/partition_reader.h"

namespace spool {

/// For one thread. A signal ends a search with Errc::kCancelled.
class RecordSearch {
 public:
  explicit RecordSearch(Backend& backend) : backend_(backend) {}

  /// Whether the topic has records that were written outside a transaction, as no stage does.
  [[nodiscard]] Result<bool> has_plain_records(const TopicInfo& topic);
  /// Returns the smallest timestamp, which need not be that of the first record.
  [[nodiscard]] Result<std::optional<TimestampMs>> oldest_time(const TopicInfo& topic);
  struct TimesAround {
    std::optional<TimestampMs> last_before;
    std::optional<TimestampMs> first_from;
  };
  /// Returns the timestamps of the records on either side of an offset.
  [[nodiscard]] Result<TimesAround> times_around(const TopicInfo& topic, PartitionId partition,
                                                 Offset offset);

 private:
  /// With `stored`, the reader gives batches as they are stored, and not committed records.
  [[nodiscard]] Result<std::unique_ptr<PartitionReader>> open(const TopicInfo& topic,
                                                              PartitionId partition, bool stored);

  Backend& backend_;
  std::unique_ptr<Consumer> record_consumer_;
  std::unique_ptr<Consumer> batch_consumer_;
};

}  // namespace spool
