#pragma once
/// Handles unordered timestamps when consume or replay reads a range of time. A late record is one
/// that is stored after records with newer timestamps. No index can rule out late records, because
/// indexes and batch headers hold only maximum timestamps.
///
/// --during tests each record's timestamp, and so reads beyond the range's end to find late ones.
/// That search is limited where data must be downloaded. --from and --until instead turn their
/// times into offsets, which is called a positional range. In both cases these functions tell the
/// user when the result may be wrong.

#include <vector>

#include "backend/backend.h"
#include "backend/partition_reader.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/record_filter.h"

namespace spool {

/// Limits the search of --during by giving a LateSearch to each reader of a cluster or of tiered
/// storage. The readers share 64 MiB, and each gives up after reading at least its share without a
/// record of the range. Local data is always searched in full. Call it once the ranges are set.
[[nodiscard]] Result<void> limit_late_search(Consumer& consumer, const TimeRange& range,
                                             const std::vector<PartitionReader*>& readers);
/// Prepares a closed reader for the backward search of -n or --last. On a cluster, it runs the
/// LateSearch now, and ends the range after the last record found. In a directory, it removes the
/// limit instead. Returns Errc::kCancelled after a signal.
[[nodiscard]] Result<void> finish_late_search(PartitionReader& reader);
/// Reports how many offsets the readers' searches have left unread, if any, and suggests
/// --exact-times. Call it after reading.
void report_unsearched(const Reporter& reporter, const std::vector<PartitionReader*>& readers);

/// Suggests --during if a positional range has left out a late record, or if `filter` has selected
/// one from before --from. Call it after reading. It reads about 4 MiB beyond the ends of at most
/// 64 of the `readers`, with a consumer of its own, and ignores errors there. Does nothing without
/// ConsumeOptions::positional, after a signal, or if the message would not be shown.
void check_positional_range(Backend& backend, Consumer& consumer, const ConsumeOptions& options,
                            const RecordFilter& filter,
                            const std::vector<PartitionReader*>& readers);

}  // namespace spool
