#pragma once
/// One record, and an iterator over the records of a batch.
///
/// Record layout (inside the batch's possibly compressed block); varints are zigzag:
///   varint length of the rest | int8 attributes | varlong timestamp delta | varint offset delta |
///   varint key length, -1 = null | key | varint value length, -1 = null | value |
///   varint header count | per header: varint name length, name, varint value length, -1 = null,
///   value
/// A record takes exactly `length` bytes; anything else makes the batch corrupt.

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace spool {

struct HeaderView {
  std::string_view name;
  std::optional<std::string_view> value;  ///< nullopt = null
};

/// Borrowed from the block that was iterated; valid until that block is changed or the iterator
/// moves on (`headers` is the iterator's own).
struct RecordView {
  Offset offset;
  TimestampMs timestamp;
  std::optional<std::string_view> key;               ///< nullopt = null
  std::optional<std::string_view> value;             ///< nullopt = null, a tombstone
  const std::vector<HeaderView>* headers = nullptr;  ///< never null; in wire order, duplicates kept
};

/// Walks `count` records of an uncompressed block. Not thread-safe.
class RecordIterator {
 public:
  /// `append_time`: every record's time is `max_timestamp`, whatever its delta says. Offsets rise,
  /// and none is above `last_offset_delta`.
  RecordIterator(Bytes block, std::int32_t count, Offset base_offset,
                 std::int32_t last_offset_delta, TimestampMs base_timestamp,
                 TimestampMs max_timestamp, bool append_time)
      : at_(block.data()),
        end_(block.data() + block.size()),
        left_(count),
        last_offset_delta_(last_offset_delta),
        base_offset_(base_offset),
        base_timestamp_(base_timestamp),
        max_timestamp_(max_timestamp),
        append_time_(append_time) {}

  /// The next record; nullptr after the last one, or at a malformed one (then `!ok()`).
  [[nodiscard]] const RecordView* next() {
    if (left_ <= 0 || !ok_) [[unlikely]] {
      ok_ = ok_ && left_ == 0 && at_ == end_;
      return nullptr;
    }
    ok_ = parse();
    --left_;
    return ok_ ? &record_ : nullptr;
  }
  /// As next(), for callers that want the value alone; nullopt in `value` is null. False at the end
  /// or at a malformed record. A value is followed by at least one byte of the block.
  [[nodiscard, gnu::always_inline]] bool next_value(std::optional<std::string_view>& value) {
    if (left_ > 0 && ok_ && plain_value(value)) [[likely]]
      return true;
    const RecordView* record = next();  // a key, headers, null, a long one: the careful way
    if (record == nullptr) return false;
    value = record->value;
    return true;
  }

  /// Copies the record of the last next() and about `bytes` of those after it into `out`, and
  /// returns an iterator over the copies.
  [[nodiscard]] RecordIterator copy_from_current(std::size_t bytes, Buffer& out) const;

  /// The end of the block: so far may be read behind a value.
  [[nodiscard]] const std::byte* block_end() const { return end_; }
  /// Records that were not given out yet.
  [[nodiscard]] std::int32_t left() const { return left_; }
  /// False when a record was malformed or bytes are left behind the last one.
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  /// The readers stay in registers only while no call gets their address.
  [[nodiscard, gnu::flatten]] bool parse() {
    VarintReader outer(at_, end_);
    const std::int64_t length = outer.varint();
    const Bytes body = outer.take(length);
    if (!outer.ok() || body.empty()) [[unlikely]]
      return false;
    current_ = std::exchange(at_, outer.at());

    VarintReader in(body.data() + 1, body.data() + body.size());  // one byte of unused attributes
    const std::int64_t timestamp_delta = in.varint();
    const std::int64_t offset_delta = in.varint();
    read_nullable(in, record_.key);
    read_nullable(in, record_.value);
    const std::int64_t header_count = in.varint();
    headers_.clear();
    record_.headers = &headers_;
    if (header_count != 0) {
      VarintReader copy = in;
      if (!parse_headers(copy, header_count)) return false;
      in = copy;
    }
    std::int64_t timestamp = 0;
    if (!in.ok() || in.left() != 0 || offset_delta <= offset_delta_ ||
        offset_delta > last_offset_delta_ ||
        __builtin_add_overflow(base_timestamp_.value(), timestamp_delta, &timestamp)) [[unlikely]]
      return false;
    offset_delta_ = offset_delta;
    record_.offset = base_offset_ + offset_delta;
    record_.timestamp = append_time_ ? max_timestamp_ : TimestampMs(timestamp);
    return true;
  }
  /// next_value() of a record with a value, and neither key nor headers, whose numbers are small;
  /// false, and nothing is passed, for any other one. Few branches, for the common record.
  [[nodiscard, gnu::always_inline]] bool plain_value(std::optional<std::string_view>& value) {
    constexpr std::ptrdiff_t kLookedAt = 13;  // no number below is longer, so this is checked once
    if (end_ - at_ < kLookedAt) return false;
    const std::byte* at = at_;
    const std::uint32_t length = varint_of_two(at);
    if (length >> 1 > static_cast<std::size_t>(end_ - at)) return false;
    const std::byte* const stop = at + (length >> 1);
    ++at;  // attributes
    int time_bytes = 1;
    while (std::to_integer<unsigned>(*at++) >= 0x80)
      if (++time_bytes > 4) return false;
    std::uint32_t delta = varint_of_two(at);
    if (delta >= kTwoMore) delta = (delta & 0x3fff) | (std::to_integer<std::uint32_t>(*at++) << 14);
    const bool no_key = *at++ == std::byte{1};
    const std::uint32_t size = varint_of_two(at);
    // Odd ones are negative; a last byte that goes on is above all limits.
    const bool small = ((length | delta | size) & 1) == 0 && length < kTwoMore && size < kTwoMore &&
                       delta < kThreeMore;
    if (!small || !no_key || at + (size >> 1) + 1 != stop || *(stop - 1) != std::byte{0})
      return false;
    const std::int64_t offset_delta = delta >> 1;
    if (offset_delta <= offset_delta_ || offset_delta > last_offset_delta_) return false;
    value = as_text({at, size >> 1});
    at_ = stop;
    offset_delta_ = offset_delta;
    --left_;
    return true;
  }
  static constexpr std::uint32_t kTwoMore = 1U << 14;    ///< two bytes, and the second goes on
  static constexpr std::uint32_t kThreeMore = 1U << 21;  ///< three, and the third goes on
  /// One or two bytes of a varint; at least kTwoMore when it is longer.
  [[nodiscard]] static std::uint32_t varint_of_two(const std::byte*& at) {
    const auto low = std::to_integer<std::uint32_t>(*at++);
    if (low < 0x80) return low;
    return (low & 0x7f) | (std::to_integer<std::uint32_t>(*at++) << 7);
  }
  /// A length of -1 is null; below that is malformed and makes the reader fail.
  /// GCC would copy a returned optional through the stack, with loads that wait for its stores.
  [[gnu::always_inline]] static void read_nullable(VarintReader& in,
                                                   std::optional<std::string_view>& out) {
    const std::int64_t length = in.varint();
    if (length == -1) return out.reset();
    const std::string_view text = as_text(in.take(length));
    out.emplace(text.data(), text.size());
  }
  [[nodiscard, gnu::noinline]] bool parse_headers(VarintReader& in, std::int64_t count);

  const std::byte* current_ = nullptr;
  const std::byte* at_;
  const std::byte* end_;
  std::int32_t left_;
  std::int64_t offset_delta_ = -1;  ///< of the record before
  std::int64_t last_offset_delta_;
  Offset base_offset_;
  TimestampMs base_timestamp_;
  TimestampMs max_timestamp_;
  bool append_time_;
  bool ok_ = true;
  RecordView record_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
