#pragma once
/// Converts between offsets and numbers of records, in a directory or a cluster.
///
/// A dry run reads all that it needs to count records. A real run never reads remote storage for
/// that, and reads a cluster for at most 256 MiB or ten seconds.

#include <functional>
#include <memory>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "log/compaction/compact.h"
#include "log/deletion/deletion.h"

namespace spool {

/// For one thread.
class RecordCounter {
 public:
  /// With a bounded effort, all counts of a cluster share one budget of bytes and time.
  RecordCounter(Backend& backend, CountEffort effort) : backend_(backend), effort_(effort) {}

  /// Of the offsets [from, to). A cluster has to send the records, so the count is an upper bound
  /// once fetching has failed or has used up this counter's budget. Fails only if cancelled.
  [[nodiscard]] Result<RecordCount> count(const TopicInfo& topic, PartitionId partition,
                                          Offset from, Offset to);
  /// The offset of the first of the last `records` that a read_committed consumer sees, or the log
  /// start offset if there are fewer.
  [[nodiscard]] Result<Offset> start_of_last(const TopicInfo& topic, PartitionId partition,
                                             std::int64_t records);

  // For a cluster, whose protocol shows no segments. Errc::kTimeout if the budget is used up.
  /// The offset of the last batch from which on the log has at least `bytes`.
  [[nodiscard]] Result<Offset> start_of_last_bytes(const TopicInfo& topic, PartitionId partition,
                                                   std::int64_t bytes);
  /// The record counts of predict_compaction(), as if a segment ended where compaction has to stop.
  [[nodiscard]] Result<Compacted> count_obsolete(const TopicInfo& topic, PartitionId partition,
                                                 Offset from, const CompactRules& rules);

 private:
  /// `stored`: for the batches up to the high watermark, rather than the committed records.
  [[nodiscard]] Result<std::unique_ptr<PartitionReader>> open(const TopicInfo& topic,
                                                              PartitionId partition,
                                                              bool stored = false);
  [[nodiscard]] Result<std::unique_ptr<PartitionReader>> open_within_budget(const TopicInfo& topic,
                                                                            PartitionId partition,
                                                                            bool stored = false);
  /// Charges the bytes, and the time since the last charge or open_within_budget().
  [[nodiscard]] Result<void> charge(std::int64_t bytes);
  // Both visit [from, to) until `visit` returns false.
  [[nodiscard]] Result<void> read_records(PartitionReader& reader, Offset from, Offset to,
                                          const std::function<bool(const RecordView&)>& visit);
  [[nodiscard]] Result<void> read_batches(Fetcher& log, Offset from, Offset to,
                                          const std::function<bool(const BatchView&)>& visit);
  /// For offsets from the last stable one on, which a consumer of committed records does not get.
  [[nodiscard]] Result<std::int64_t> count_unstable(const TopicInfo& topic, PartitionId partition,
                                                    Offset from, Offset to);

  Backend& backend_;
  const CountEffort effort_;
  std::unique_ptr<Consumer> consumer_;
  std::unique_ptr<Consumer> batch_consumer_;
  std::int64_t charged_at_ms_ = 0;
  std::int64_t budget_bytes_ = std::int64_t{256} << 20;
  std::int64_t budget_ms_ = 10'000;
};

}  // namespace spool
