#pragma once
/// Where the last records of a topic begin, for -n and --last.
///
/// The search walks back from the partitions' ends. One look-up by time then shows which matches a
/// late record has hidden, so an ordered topic is not read any further.

#include <vector>

#include "backend/partition_reader.h"
#include "backend/time_merge.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/record_decoder.h"

namespace spool {

/// Applies -n or --last, if given, to the closed readers of one topic. Returns how many matches the
/// caller has to leave out at the start of their TimeMerge. Except with -n +N, the rest are then
/// the last N of the merge of each partition's last N matches. For -n every stable record matches.
/// No range grows, and the memory does not grow with N.
/// The account gets the records that the search has filtered out, and that are not read again.
[[nodiscard]] Result<std::int64_t> start_near_end(Consumer& consumer,
                                                  const std::vector<PartitionReader*>& readers,
                                                  const ConsumeOptions& options,
                                                  RecordDecoder& decoder, RecordCounters& account);

/// With -n or --last, this merge has the order that start_near_end() assumes.
[[nodiscard]] TimeMerge merge_by_time(std::vector<PartitionReader*> readers,
                                      const ConsumeOptions& options, RecordDecoder& decoder);

}  // namespace spool
