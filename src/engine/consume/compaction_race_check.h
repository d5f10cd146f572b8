#pragma once
/// Warns when `spool consume` or `spool replay` may have missed keys of a compacted topic.
///
/// Without --follow, a reader stops at the log end that it saw when it began, say offset 100.
/// Suppose that a key at offset 90 is updated at offset 105. If compaction removes offset 90 before
/// the reader gets there, the reader sees neither record of the key.

#include <string>
#include <vector>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "runtime/record_counters.h"

namespace spool {

/// Returns a warning for each topic in which the readers may have missed keys. They began at
/// `began_ms` of the steady clock, and stopped at the log ends in `ends`. A topic that cannot be
/// inspected gets no warning.
///
/// A compacted topic gets the warning if its new records may have been compacted:
/// - In a log directory, that is so if a segment starts beyond one of `ends`.
/// - On a cluster, the topic must have grown, and the read must have outlasted
///   min.compaction.lag.ms. The broker is then asked whether the new records can be compacted yet.
///   If they cannot, there is no warning. If the broker cannot tell, the message is only advice.
[[nodiscard]] std::vector<Diagnostic> compacted_meanwhile(Backend& backend, Consumer& consumer,
                                                          const PartitionOffsets& ends,
                                                          std::int64_t began_ms);

/// Reports the result of compacted_meanwhile(). Construct it before reading, add() each reader, and
/// call warn() once all of them have reached their ends.
class CompactionRaceCheck {
 public:
  /// Remembers the range of a reader that has not begun. Ignores a reader that follows the log or
  /// has an empty range. A range that stops short of the log end, as with --until, gets no warning.
  void add(const PartitionReader& reader);
  /// Prints the warnings. Skips the check if `counters` show as many records as the ranges have
  /// offsets, because compaction has then removed nothing.
  void warn(Backend& backend, Consumer& consumer, const RecordCounters& counters) const;

 private:
  PartitionOffsets ends_;
  std::int64_t offsets_ = 0;  ///< The ranges have this many offsets in all.
  std::int64_t began_ms_ = steady_ms();
};

}  // namespace spool
