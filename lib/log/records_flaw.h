#pragma once
/// Whether the records of a batch whose CRC is right are as the format says: the CRC vouches for
/// the bytes, this is about who wrote them.

#include <optional>
#include <string>

#include "base/buffer.h"
#include "base/result.h"
#include "record/batch.h"

namespace spool {

struct RecordSummary {
  TimestampMs lower_bound;  ///< no record is older
  TimestampMs newest;
  bool all_have_keys = true;
};

/// One fast pass over uncompressed records. Ignores the header's max timestamp and timestamp type.
/// nullopt if a record is malformed or has extreme values; a RecordIterator can tell which.
[[nodiscard]] std::optional<RecordSummary> summarize_records(Bytes block, const BatchHeader& h);

/// What is wrong with the records of a whole batch; empty when nothing is. `scratch` is for what
/// is decompressed. Exceeding the decompression limit is not a flaw.
[[nodiscard]] std::string records_flaw(const BatchView& batch, Decompressor& decompressor,
                                       Buffer& scratch);

/// The same, for who has no time for more than so many bytes: Errc::kTooLarge where they give more
/// when they are decompressed, and nothing is known of them.
[[nodiscard]] Result<std::string> records_flaw(const BatchView& batch, Decompressor& decompressor,
                                               Buffer& scratch, std::size_t bytes_max);

}  // namespace spool
