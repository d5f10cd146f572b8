#pragma once
/// Implements `consume --last-per-key`, which prints only the newest record of each key. The
/// RecordFeed reads each topic twice. scan() finds the offsets of the newest records, and
/// during the second read, selects() says which records to deliver.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "backend/partition_reader.h"
#include "engine/sources/topics/compaction_race_check.h"
#include "engine/sources/topics/record_filter.h"
#include "runtime/record_counters.h"

namespace spool {

/// Keeps a 128-bit hash of each key during scan(), and afterwards only one offset for each key. It
/// is not thread-safe.
class LastPerKey {
 public:
  /// Borrows the record counters. It counts the records that are not selected as filtered, and
  /// those without a key as skipped, which is an error under --strict.
  explicit LastPerKey(RecordCounters& counters) : counters_(counters) {}

  /// Finds the newest record of each key in the readers' ranges, up to the last stable offsets.
  /// `readers` are the partitions of one topic. Leaves each reader closed, with its start at the
  /// first record to print. Returns Errc::kCancelled after a signal. With `race`, which must have
  /// no readers yet, the scan goes on to the new log ends if compaction may have removed a key.
  /// - Within a partition, the highest offset is newest. Between partitions, the greatest
  ///   timestamp.
  /// - A key whose newest record is a tombstone is left out.
  ///
  /// scan() applies the time range of `filter`. It also applies --key if `raw_keys` is true, which
  /// says that keys need no decoding. The caller applies the other filters in the second read. So
  /// if a key's newest record fails --grep, the key is omitted, even if an older record would pass.
  [[nodiscard]] Result<void> scan(const std::vector<PartitionReader*>& readers,
                                  const RecordFilter& filter, bool raw_keys,
                                  std::optional<CompactionRaceCheck> race = {});
  /// Returns whether to deliver the reader's current record:
  /// - A record that scan() has read is delivered only if scan() chose it.
  /// - A later record, as with --follow, is delivered if it has a key, even as a tombstone.
  ///
  /// Pass false for `scanned` if the partition was created or recreated after scan(). `counted` is
  /// the partition's offset below which skipped records are already counted. selects() advances it,
  /// so that a record without a key is not counted twice if it is read again.
  [[nodiscard]] Result<bool> selects(const PartitionReader& reader, bool scanned, Offset& counted);
  /// Returns whether scan() has chosen the reader's current record. Unlike selects(), it counts
  /// nothing and keeps no position, so scan_columns() can call it before the second read.
  [[nodiscard]] bool has_chosen(const PartitionReader& reader) const;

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
