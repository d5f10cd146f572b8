#pragma once
/// Where the last records of a topic begin, for -n and --last.

#include <cstdint>
#include <vector>

#include "backend/partition_reader.h"
#include "reading/record_decoder.h"

namespace spool {

/// Moves the `start` of the closed readers of one topic, so that `count` stable records follow.
/// They are taken from the ends of the partitions, each time from the one that ends with the
/// greatest timestamp. So each partition gives its last records, whatever their timestamps. The
/// memory does not grow with `count`. No `start` moves back, so fewer records may follow.
[[nodiscard]] Result<void> start_at_tail(const std::vector<PartitionReader*>& readers,
                                         std::int64_t count);

/// Applies -n N or --last, if given. For --last, only records below `until` that the decoder
/// selects are counted, and the account gets those that are found to be filtered out before the new
/// starts.
[[nodiscard]] Result<void> start_near_end(const std::vector<PartitionReader*>& readers,
                                          const ConsumeOptions& options, RecordDecoder& decoder,
                                          Account& account);

}  // namespace spool
