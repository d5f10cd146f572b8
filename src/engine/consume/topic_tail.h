#pragma once
/// Finds where consume and replay must start to get a topic's last records, for `-n N` and
/// `--last N`. -n counts all records before any filter, and --last counts only those that the
/// filters select. A record that counts is called a match.
///
/// The search walks back from the ends of all partitions, always in the one whose last record is
/// the newest, until it has N matches. An old record at the end of a partition can hide newer ones
/// before it. One look-up by time finds those, so an ordered topic is not read any further.

#include <vector>

#include "backend/partition_reader.h"
#include "backend/time_merge.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/record_decoder.h"

namespace spool {

/// Moves the starts of one topic's closed readers so that they cover its last N matches. The ranges
/// may have more than N, so it returns how many matches the caller must skip at the start of
/// merge_by_time(). The rest are the last N of the merge of each partition's last N matches.
/// For `-n +N` it moves nothing and returns N - 1. Without -n or --last, it returns 0.
///
/// No range grows, and memory use does not grow with N. Records beyond the last stable offset are
/// ignored. A record that cannot be decoded counts as a match unless it is to be skipped. The
/// record counters get the filtered records that will not be read again. Returns Errc::kCancelled
/// after a signal.
[[nodiscard]] Result<std::int64_t> start_near_end(Consumer& consumer,
                                                  const std::vector<PartitionReader*>& readers,
                                                  const ConsumeOptions& options,
                                                  RecordDecoder& decoder, RecordCounters& counters);

/// Returns a merge of the readers by timestamp, in the order that start_near_end() assumes. Among
/// equal timestamps, the record farther from its partition's end comes first with -n or --last, and
/// otherwise the lower partition. With --last, only matches decide the order. Borrows `decoder`.
[[nodiscard]] TimeMerge merge_by_time(std::vector<PartitionReader*> readers,
                                      const ConsumeOptions& options, RecordDecoder& decoder);

}  // namespace spool
