#pragma once
/// Makes `spool consume` and `spool replay` read on if they may have missed keys of a compacted
/// topic.
///
/// Without --follow, a reader stops at the log end that it saw when it began, say offset 100.
/// Suppose that a key at offset 90 is updated at offset 105. If compaction removes offset 90 before
/// the reader gets there, the reader sees neither record of the key, unless it reads on to the new
/// end.

#include <map>
#include <string>
#include <vector>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "runtime/record_counters.h"

namespace spool {

/// Returns a warning for each topic in which the readers may have missed keys. They began at
/// `began_ms` of the steady clock, and stopped at the log ends in `ends`. A topic that cannot be
/// inspected gets no warning. CompactionRaceCheck reads on instead of printing these warnings;
/// `replay --verbatim` calls this directly.
///
/// A compacted topic gets the warning if its new records may have been compacted:
/// - In a log directory, that is so if a segment starts beyond one of `ends`.
/// - On a cluster, the topic must have grown, and the read must have outlasted
///   min.compaction.lag.ms. The broker is then asked whether the new records can be compacted yet.
///   If they cannot, there is no warning. If the broker cannot tell, the message is only advice.
[[nodiscard]] std::vector<Diagnostic> compacted_meanwhile(Backend& backend, Consumer& consumer,
                                                          const PartitionOffsets& ends,
                                                          std::int64_t began_ms);

/// A round is one read up to the known log ends. If a topic may have been compacted during each of
/// this many rounds, the command stops reading on and prints the warning.
inline constexpr int kCompactionRoundsMax = 4;

/// Extends the ranges of the readers that may have missed keys. Construct it before reading, and
/// add() each reader. Call read_on() whenever all of them have reached their ends, until it returns
/// no reader.
class CompactionRaceCheck {
 public:
  /// Borrows both arguments.
  CompactionRaceCheck(Backend& backend, Consumer& consumer)
      : backend_(backend), consumer_(consumer) {}

  /// Borrows a reader that has not begun. Ignores one that follows the log, has an empty range, or
  /// stops at an end that the user has given.
  void add(PartitionReader& reader);
  /// Returns whether read_on() has any reader left to check.
  [[nodiscard]] bool is_open() const { return !readers_.empty(); }
  /// Returns the readers that may have missed keys. They are closed, and their ranges now go from
  /// the old end to the new one. `records` is the number of records that all readers have returned
  /// so far. If there was a record for each offset, compaction has removed nothing.
  [[nodiscard]] Result<std::vector<PartitionReader*>> read_on(std::int64_t records);
  /// Calls the other overload with the records that `counters` has counted as read or pending.
  [[nodiscard]] Result<std::vector<PartitionReader*>> read_on(const RecordCounters& counters);

 private:
  Backend& backend_;
  Consumer& consumer_;
  std::map<std::string, std::vector<PartitionReader*>> readers_;  ///< The key is their topic.
  /// read_on() gets this count if no offset of the current round lacks its record.
  std::int64_t expected_ = 0;
  int round_ = 0;
  std::int64_t began_ms_ = steady_ms();
};

}  // namespace spool
