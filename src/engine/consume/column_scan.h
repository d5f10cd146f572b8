#pragma once
/// The first read of `consume --csv '*'`, which finds the fields of all records that the second
/// read will print.

#include "engine/consume/last_per_key.h"
#include "engine/consume/record_decoder.h"
#include "engine/consume/sink.h"

namespace spool {

/// Passes the selected records of each partition's range to Printer::admit_fields(), and leaves the
/// partitions closed at their starts. With --count, it takes that many from each partition. It
/// counts nothing, and leaves bad records and read errors to the second read, which prints the
/// records before them. Returns Errc::kCancelled after a signal.
[[nodiscard]] Result<void> scan_columns(const SinkContext& context, RecordDecoder& decoder,
                                        const LastPerKey& last_per_key);

}  // namespace spool
