#pragma once
/// Finds where consume and replay must start to get a topic's last records, for `-n N` and `--last
/// N`. A match is a record that counts towards N: any record for -n, and one that the filters
/// select for --last.
///
/// The search walks back from the ends of all partitions, always taking the newest record next,
/// until it has N matches. If timestamps are out of order, an old record at the end of a partition
/// can hide newer records before it. So the search also makes one look-up by time, and reads
/// further only if that reveals such records.

#include <map>
#include <string>
#include <vector>

#include "backend/partition_reader.h"
#include "backend/time_merge.h"
#include "engine/options/consume_options.h"
#include "engine/sources/topics/record_decoder.h"
#include "runtime/engine_context.h"

namespace spool {

using ReadersByTopic = std::map<std::string, std::vector<PartitionReader*>>;
/// Says how many matches of a topic are to be skipped. A topic with none has no entry.
using SkipsByTopic = std::map<std::string, std::int64_t>;

/// Moves the starts of each topic's closed readers so that their ranges cover the topic's last N
/// matches. The caller then merges them in time_order().
///
/// Returns how many matches the caller must skip first, since the ranges may hold too many. For
/// N = 10 and ranges with 13 matches, the result is 3. The remaining matches are those that one
/// would get by merging each partition's last N matches, and keeping the last N of the merge.
///
/// For `-n +N`, which starts at the Nth record, it moves nothing and returns N - 1. Without -n or
/// --last, nothing is skipped.
///
/// - Ranges only shrink, and records beyond the last stable offset are ignored.
/// - Memory use does not grow with N.
/// - A record that cannot be decoded counts as a match, unless such records are to be skipped.
/// - Filtered records that the caller will not read again are added to `counters`.
/// - After a signal, the result is Errc::kCancelled.
[[nodiscard]] Result<SkipsByTopic> start_near_end(Consumer& consumer, ReadersByTopic readers,
                                                  const ConsumeOptions& options,
                                                  RecordDecoder& decoder, RecordCounters& counters);

/// Lets topics that are merged one after the other share their first requests to a cluster. It ends
/// each reader at its last stable offset.
void expect_short_tails(const std::vector<PartitionReader*>& readers);

/// Returns the order by timestamp that start_near_end() assumes. Borrows
/// `decoder`, which tells whether a record is a match.
/// - Of two records with equal timestamps, the one in the lower partition comes first. With -n or
///   --last, the one that is farther from its partition's end comes first instead.
/// - With --last, the timestamps of filtered records do not affect the order.
[[nodiscard]] TimeMerge::Order time_order(const ConsumeOptions& options, RecordDecoder& decoder);

/// Says so if filters have left out some of the records of -n. Call it after those records.
void explain_filtered_tail(std::int64_t tail, const EngineContext& engine);

}  // namespace spool
