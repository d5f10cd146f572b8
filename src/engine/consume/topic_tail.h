#pragma once
/// Finds where consume and replay must start to get a topic's last records, for `-n N` and
/// `--last N`. -n counts all records before any filter, and --last counts only those that the
/// filters select. A record that counts is called a match.
///
/// The search walks back from the ends of all partitions until it has N matches. Each step takes
/// the newest of the partitions' last remaining records. If timestamps are out of order, an old
/// record at the end of a partition can hide newer records before it. One look-up by time shows
/// where to search for those. If timestamps are in order, nothing more is read.

#include <vector>

#include "backend/partition_reader.h"
#include "backend/time_merge.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/record_decoder.h"

namespace spool {

/// Moves the starts of one topic's closed readers so that their ranges cover the topic's last N
/// matches. The caller then reads them through merge_by_time(). The ranges may hold extra matches,
/// so the result is how many matches to skip first: for N = 10 and ranges with 13 matches, it is 3.
/// What remains is the same as if each partition's last N matches were merged, and the last N of
/// that merge were kept.
///
/// For `-n +N`, which starts at the Nth record, it moves nothing and returns N - 1. Without -n or
/// --last, it returns 0.
///
/// - Ranges only shrink, and records beyond the last stable offset are ignored.
/// - Memory use does not grow with N.
/// - A record that cannot be decoded counts as a match, unless such records are to be skipped.
/// - Filtered records that the caller will not read again are added to `counters`.
/// - After a signal, the result is Errc::kCancelled.
[[nodiscard]] Result<std::int64_t> start_near_end(Consumer& consumer,
                                                  const std::vector<PartitionReader*>& readers,
                                                  const ConsumeOptions& options,
                                                  RecordDecoder& decoder, RecordCounters& counters);

/// Returns a merge of the readers by timestamp, in the order that start_near_end() assumes. With -n
/// or --last, a tie goes to the record that is farther from its partition's end. Otherwise it goes
/// to the lower partition number. With --last, the timestamps of filtered records do not affect the
/// order. Borrows `decoder`.
[[nodiscard]] TimeMerge merge_by_time(std::vector<PartitionReader*> readers,
                                      const ConsumeOptions& options, RecordDecoder& decoder);

}  // namespace spool
