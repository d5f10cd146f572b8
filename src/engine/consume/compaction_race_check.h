#pragma once
/// Warns when `spool consume` or `spool replay` may have missed keys of a compacted topic.
///
/// Without -f, a reader stops where the log ended when it began. If a key is updated beyond that
/// end, and compaction removes its old record before the reader gets there, the key is missed.

#include <string>
#include <vector>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "runtime/record_counters.h"

namespace spool {

/// Returns a warning for each topic in which compaction may have removed keys that way. The readers
/// began at `began_ms` of the steady clock, and have reached the log ends in `ends`.
///
/// In a directory, a compacted topic is at risk if a segment starts beyond one of those ends. On a
/// cluster it is at risk if it has grown, unless min.compaction.lag.ms is longer than the read, or
/// the broker shows that the new records cannot be cleaned yet. If the broker cannot tell, the
/// warning is only advice. A topic that cannot be inspected gets no message.
[[nodiscard]] std::vector<Diagnostic> compacted_meanwhile(Backend& backend, Consumer& consumer,
                                                          const PartitionOffsets& ends,
                                                          std::int64_t began_ms);

/// Reports the result of compacted_meanwhile(). Construct it before reading, add() each reader, and
/// call warn() once all of them have reached their ends.
class CompactionRaceCheck {
 public:
  /// Remembers the range of a reader that has not begun. Ignores one that follows the log or has an
  /// empty range. A partition whose range ends before its log is not checked.
  void add(const PartitionReader& reader);
  /// Prints the warnings. If the record counters have a record for every offset of the ranges,
  /// nothing was removed, and the source is not asked.
  void warn(Backend& backend, Consumer& consumer, const RecordCounters& counters) const;

 private:
  PartitionOffsets ends_;
  std::int64_t offsets_ = 0;  ///< The ranges have this many offsets in all.
  std::int64_t began_ms_ = steady_ms();
};

}  // namespace spool
