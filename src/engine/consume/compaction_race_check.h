#pragma once
/// A reader stops where the log ended when it began. If a key is updated beyond that end, and
/// compaction removes its old record before the reader gets there, the reader misses the key.

#include <string>
#include <vector>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "runtime/record_counters.h"

namespace spool {

/// One for each topic where that cannot be ruled out: a warning, or advice if the broker cannot
/// tell. The readers began at `began_ms` of the steady clock, and have reached these log ends.
[[nodiscard]] std::vector<Diagnostic> compacted_meanwhile(Backend& backend, Consumer& consumer,
                                                          const PartitionOffsets& ends,
                                                          std::int64_t began_ms);

/// Reports that for a command that reads records.
class CompactionRaceCheck {
 public:
  /// Before the reader begins.
  void add(const PartitionReader& reader);
  /// Once all have ended. Asks the source only if some offset had no record.
  void warn(Backend& backend, Consumer& consumer, const RecordCounters& account) const;

 private:
  PartitionOffsets ends_;
  std::int64_t offsets_ = 0;
  std::int64_t began_ms_ = steady_ms();
};

}  // namespace spool
