#pragma once
/// --last-per-key: a first pass over a topic finds the offsets of the records to print.

#include <cstdint>
#include <map>
#include <vector>

#include "backend/partition_reader.h"
#include "engine/consume/record_filter.h"
#include "runtime/record_counters.h"

namespace spool {

/// Keeps a hash of each key during scan(), and afterwards only an offset.
class LastPerKey {
 public:
  /// The records that are not selected are settled here.
  explicit LastPerKey(RecordCounters& account) : account_(account) {}

  /// Reads the range of each partition of one topic, and moves its start to the first record to
  /// print. A key that is in several partitions counts where its timestamp is newest.
  /// `raw_keys`: --key applies to keys as they are stored.
  [[nodiscard]] Result<void> scan(const std::vector<PartitionReader*>& readers,
                                  const RecordFilter& filter, bool raw_keys);
  /// Whether the reader's record is the current one of its key, or a change after the scan.
  /// `scanned` is false for a partition that was created, or created again, since.
  /// `counted` is as for RecordDecoder::select().
  [[nodiscard]] Result<bool> selects(const PartitionReader& reader, bool scanned, Offset& counted);

  /// Records that the scan found, and that were gone when their turn came.
  [[nodiscard]] std::int64_t missed() const;

 private:
  struct Current {
    std::vector<Offset> offsets;  ///< ascending
    std::size_t next = 0;
    std::size_t selected = 0;
    Offset end;  ///< of the scan
  };
  [[nodiscard]] Result<void> skip_keyless(const PartitionReader& reader);

  RecordCounters& account_;
  std::map<const PartitionReader*, Current> partitions_;
};

}  // namespace spool
