#pragma once
/// Reads the batch headers of a segment at ascending positions, many with one read where batches
/// are small.

#include <algorithm>
#include <memory>
#include <optional>

#include "base/buffer.h"
#include "log/find_batch.h"
#include "log/slices.h"
#include "log/walk.h"

namespace spool {

/// Borrows `log`. Not thread-safe.
class HeaderReader {
 public:
  HeaderReader(const std::shared_ptr<File>& log, const SegmentLimits& limits)
      : log_(log), limits_(limits) {}

  /// nullopt at the limit, or where no batch begins.
  Result<std::optional<BatchHeader>> at(std::int64_t position) {
    constexpr auto kHeader = static_cast<std::int64_t>(kBatchHeaderBytes);
    if (position + kHeader > limits_.bytes) return std::optional<BatchHeader>();
    if (position < from_ || position + kHeader > from_ + static_cast<std::int64_t>(got_)) {
      const std::size_t want =
          large_ ? kBatchHeaderBytes : std::clamp(2 * got_, kPeekBytes, kPeekBytesMax);
      bytes_.resize(want);
      TRY_ASSIGN(got_, log_->read_at(bytes_.mutable_bytes(), position));
      from_ = position;
      if (got_ < kBatchHeaderBytes) return std::optional<BatchHeader>();
    }
    const BatchHeader h = BatchHeader::decode(bytes_.data() + (position - from_));
    if (!h.plausible() || position + h.size() > limits_.bytes) return std::optional<BatchHeader>();
    large_ = h.size() >= kPeekLargeBatch;
    return std::optional(h);
  }

  /// Whether the base offset of `header`, just read at `position`, agrees with its neighbors.
  /// `expected` is the offset after the previous batch.
  [[nodiscard]] bool in_sequence(const BatchHeader& header, std::int64_t position, Offset expected,
                                 bool dense) const {
    if (header.base_offset == expected) return true;
    if (!offset_fits(header, expected, dense) || header.next_offset() > limits_.end) return false;
    const std::int64_t next = position + header.size();
    const Bytes ahead =
        bytes_.bytes().first(got_).subspan(std::min(got_, static_cast<std::size_t>(next - from_)));
    return !offset_grown(log_, header, next, expected, ahead);
  }

 private:
  /// Headers between two index entries come with one read, mostly.
  static constexpr std::size_t kPeekBytes = 4096;
  static constexpr std::size_t kPeekBytesMax = 32768;
  /// After a batch of this size, one read per header is cheaper than copying the records too.
  static constexpr std::int64_t kPeekLargeBatch = 4096;

  const std::shared_ptr<File>& log_;
  const SegmentLimits limits_;
  Buffer bytes_;
  bool large_ = false;
  std::int64_t from_ = 0;
  std::size_t got_ = 0;
};

}  // namespace spool
