#pragma once
/// Finds the columns of `consume --csv '*'`. The header must name every field, so the RecordFeed
/// calls scan_columns() for a first read of the records that it will print. A run that
/// follows or commits has no first read, and takes the fields of its first record.

#include "engine/sources/topics/last_per_key.h"
#include "engine/sources/topics/record_decoder.h"
#include "engine/sources/topics/sink.h"

namespace spool {

/// Passes the selected records of each partition's range to Printer::admit_fields(), and leaves the
/// partitions closed at their starts. With --count, it takes that many from each partition. It
/// changes no record counter, and leaves bad records and read errors to the second read, which
/// prints the records before them. Fails with the errors of RecordDecoder::decide(), and with
/// Errc::kCancelled after a signal.
[[nodiscard]] Result<void> scan_columns(const SinkContext& context, RecordDecoder& decoder,
                                        const LastPerKey& last_per_key);

}  // namespace spool
