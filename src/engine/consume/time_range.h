#pragma once
/// Handles unordered timestamps when consume or replay reads a range of time. A late record is one
/// that is stored after records with newer timestamps. No index can rule out late records, because
/// indexes and batch headers hold only maximum timestamps.
///
/// There are two ways to select a range of time:
/// - --during tests each record's timestamp, and reads on beyond the range's end to find late
///   records. This "late search" is limited where data must be downloaded.
/// - --from and --until turn their times into offsets, and read all records in between. This
///   "positional range" can miss late records, or include records from before --from.
///
/// In both cases, these functions tell the user when the result may be wrong.

#include <vector>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/record_filter.h"

namespace spool {

/// Limits the late search of each reader that downloads from a cluster or from tiered storage.
/// Those readers share a budget of 64 MiB. A reader gives up once it has read at least its share
/// without finding a record in `range`. Local data is always searched in full. Call it after the
/// readers' offsets are set.
[[nodiscard]] Result<void> limit_late_search(Consumer& consumer, const TimeRange& range,
                                             const std::vector<PartitionReader*>& readers);
/// Determines where a closed reader's range ends, so that `-n N` or `--last N` can search back from
/// there for the last N records. Returns Errc::kCancelled after a signal.
/// - On a cluster, it runs the late search now, and ends the range after the last record found.
/// - In a log directory, it only removes the limit of the late search.
[[nodiscard]] Result<void> finish_late_search(PartitionReader& reader);
/// Reports how many offsets the late searches have left unread, if any, and suggests --exact-times,
/// which removes the limit. Call it after reading.
void report_unsearched(const Reporter& reporter, const std::vector<PartitionReader*>& readers);

/// Suggests --during if a positional range has missed a late record, or if `filter` has selected a
/// record from before --from. Call it after reading.
///
/// To find missed records, it opens its own consumer, and reads about 4 MiB in all beyond the ends
/// of at most 64 of the `readers`. It ignores errors in that read. Does nothing if the options have
/// no positional range, after a signal, or if the message would not be shown.
void check_positional_range(Backend& backend, Consumer& consumer, const ConsumeOptions& options,
                            const RecordFilter& filter,
                            const std::vector<PartitionReader*>& readers);

}  // namespace spool
