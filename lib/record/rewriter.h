#pragma once
/// Makes a batch anew with some of its records, as compaction needs it: base offset, last offset,
/// producer, sequence, epoch, codec and kind stay, so that offsets and the producer's state do.

#include <cstdint>
#include <map>
#include <optional>

#include "base/buffer.h"
#include "record/batch.h"

namespace spool {

/// Puts into `out` the batch with the same records packed by `codec`; all else stays.
/// Errc::kCorrupt where they cannot be unpacked, Errc::kTooLarge where they are more than
/// `bytes_max`. `limit` is as for Compressor::compress().
[[nodiscard]] Result<void> repack(const BatchView& batch, Codec codec, int level,
                                  std::size_t bytes_max, std::size_t limit, Buffer& out);

/// One batch after the other in the same memory. Not thread-safe.
class BatchRewriter {
 public:
  /// Begins a batch like `from`. With `horizon` that becomes its base timestamp, and the attribute
  /// says so; a batch that had one keeps it.
  void begin(const BatchHeader& from, std::optional<TimestampMs> horizon);
  /// A record of that batch; in ascending order.
  void add(const RecordView& record);
  /// The batch, CRC and all; at least one record was added. Borrowed until the next call.
  [[nodiscard]] Result<Bytes> finish();
  /// A batch like `from` without records, of no codec, as Kafka writes it. Borrowed until the next
  /// call.
  [[nodiscard]] Bytes empty(const BatchHeader& from);
  /// Gives memory back that one large batch has made it take.
  void shrink(std::size_t capacity_max);

 private:
  [[nodiscard]] Bytes seal(Buffer& out);

  BatchHeader header_;
  bool has_horizon_ = false;
  Buffer buffer_;
  Buffer compressed_;
  std::map<Codec, Compressor> compressors_;
};

}  // namespace spool
