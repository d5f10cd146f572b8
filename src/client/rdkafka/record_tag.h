#pragma once
/// What a producer attaches to each record, in the pointer that librdkafka returns with its
/// delivery report.

#include <bit>
#include <cstdint>

namespace spool::remote {

/// The low bits of a record's number among all records, and of its position among those queued for
/// its partition. Far fewer records are in flight than either field can count.
class RecordTag {
 public:
  static constexpr int kPositionBits = 24;
  static constexpr std::uint32_t kPositionMask = (1U << kPositionBits) - 1;

  constexpr RecordTag(std::int64_t number, std::uint32_t position)
      : bits_(static_cast<std::uint64_t>(number) << kPositionBits | (position & kPositionMask)) {}
  explicit RecordTag(void* opaque) : bits_(std::bit_cast<std::uint64_t>(opaque)) {}

  [[nodiscard]] void* opaque() const { return std::bit_cast<void*>(bits_); }
  [[nodiscard]] std::uint32_t position() const { return bits_ & kPositionMask; }
  /// The whole number, given that of any recent record.
  [[nodiscard]] constexpr std::int64_t number(std::int64_t recent) const {
    return recent +
           (static_cast<std::int64_t>(bits_ - RecordTag(recent, 0).bits_) >> kPositionBits);
  }

 private:
  std::uint64_t bits_;
};

// A number survives the overflow of its field, in either direction.
static_assert(RecordTag((1LL << 40) - 1, ~0U).number((1LL << 40) + 1) == (1LL << 40) - 1);
static_assert(RecordTag((1LL << 40) + 1, ~0U).number((1LL << 40) - 1) == (1LL << 40) + 1);

}  // namespace spool::remote
