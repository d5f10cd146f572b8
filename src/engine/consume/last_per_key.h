#pragma once
/// Implements `consume --last-per-key`, which prints only the newest record of each key. The loop
/// in cmd/consume reads each topic twice. scan() finds the offsets of the newest records, and
/// during the second read, selects() says which records to deliver.

#include <cstdint>
#include <map>
#include <vector>

#include "backend/partition_reader.h"
#include "engine/consume/record_filter.h"
#include "runtime/record_counters.h"

namespace spool {

/// Keeps a 128-bit hash of each key during scan(), and afterwards only one offset for each key. It
/// is not thread-safe.
class LastPerKey {
 public:
  /// Borrows the record counters. It counts the records that are not selected as filtered, and
  /// those without a key as skipped, which is an error under --strict.
  explicit LastPerKey(RecordCounters& counters) : counters_(counters) {}

  /// Reads the ranges of one topic's partitions, at most to their last stable offsets. Leaves each
  /// reader closed, with its start at the first record to print. A key whose newest record is a
  /// tombstone is left out. Within a partition the highest offset is the newest, and between
  /// partitions the greatest timestamp. Returns Errc::kCancelled after a signal.
  ///
  /// Of `filter`, only the time range applies here, and --key if `raw_keys` says that keys need no
  /// decoding. The other filters see only the newest record, so a key is omitted if that one fails.
  [[nodiscard]] Result<void> scan(const std::vector<PartitionReader*>& readers,
                                  const RecordFilter& filter, bool raw_keys);
  /// Returns whether to deliver the reader's record. That is so if scan() chose it, or if it has a
  /// key and lies beyond the scan, even as a tombstone. `scanned` is false for a partition that was
  /// created, or created again, since the scan. A record without a key is counted as skipped unless
  /// it lies below `counted`, which this call then advances.
  [[nodiscard]] Result<bool> selects(const PartitionReader& reader, bool scanned, Offset& counted);

  /// Returns how many of the chosen records selects() has not seen. After a complete read, these
  /// were removed by compaction or retention between the two reads.
  [[nodiscard]] std::int64_t missed() const;

 private:
  /// The records that scan() has chosen in one partition.
  struct ScanResult {
    std::vector<Offset> offsets;  ///< These are in ascending order.
    std::size_t next = 0;         ///< The second read has not reached this index of `offsets`.
    std::size_t selected = 0;     ///< selects() has seen this many of them.
    Offset end;                   ///< The scan stopped at this offset.
  };
  [[nodiscard]] Result<void> skip_keyless(const PartitionReader& reader);

  RecordCounters& counters_;
  std::map<const PartitionReader*, ScanResult> partitions_;
};

}  // namespace spool
