#pragma once
/// Tells the user when a read by time may have missed records. No index can prove a range complete,
/// because indexes and batch headers hold only maxima.

#include <vector>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/record_filter.h"

namespace spool {

/// For --during, once the ranges are resolved: gives a LateSearch to the readers of remote data.
[[nodiscard]] Result<void> limit_late_search(Consumer& consumer, const TimeRange& range,
                                             const std::vector<PartitionReader*>& readers);
/// For a closed reader that is to be searched backwards: ends its range where a forward read would.
[[nodiscard]] Result<void> finish_late_search(PartitionReader& reader);
/// Says so if a LateSearch has given up.
void report_unsearched(const Reporter& reporter, const std::vector<PartitionReader*>& readers);

/// For ConsumeOptions::positional, after reading: says so if a record outside the range was
/// selected, or if one in the range lies shortly beyond the end of one of these readers.
void check_positional_range(Backend& backend, Consumer& consumer, const ConsumeOptions& options,
                            const RecordFilter& filter,
                            const std::vector<PartitionReader*>& readers);

}  // namespace spool
