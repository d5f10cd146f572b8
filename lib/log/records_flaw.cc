#include "log/records_flaw.h"

#include <algorithm>

#include <fmt/format.h>

#include "log/lookup.h"

namespace spool {

namespace {

/// A varint of four to nine bytes, or at the end; nullptr when it does not end before `stop`.
const std::byte* get_long(const std::byte* at, const std::byte* stop, std::int64_t& out) {
  std::uint64_t value = 0;
  for (unsigned shift = 0; at < stop && shift < 63; shift += 7) {
    const auto byte = std::to_integer<std::uint64_t>(*at++);
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) {
      out = unzigzag(value);
      return at;
    }
  }
  return nullptr;
}

/// A varint of at most nine bytes; false when it does not end before `stop`. Inlined for certain:
/// by reference in memory each step would wait for the one before.
[[gnu::always_inline]] inline bool get(const std::byte*& at, const std::byte* stop,
                                       std::int64_t& out) {
  if (stop - at >= 2) [[likely]] {  // one byte or two: nearly always
    const auto low = std::to_integer<std::uint64_t>(at[0]);
    if (low < 0x80) {
      out = unzigzag(low);
      at += 1;
      return true;
    }
    const auto high = std::to_integer<std::uint64_t>(at[1]);
    if (high < 0x80) {
      out = unzigzag((low & 0x7f) | (high << 7));
      at += 2;
      return true;
    }
  }
  std::int64_t value = 0;
  const std::byte* const behind = get_long(at, stop, value);
  if (behind == nullptr) return false;
  out = value;
  at = behind;
  return true;
}

/// Skips what a length of -1 (null) or more stands in front of.
[[gnu::always_inline]] inline bool skip(const std::byte*& at, const std::byte* stop) {
  std::int64_t length = 0;
  if (!get(at, stop, length) || length < -1 || length > stop - at) return false;
  if (length > 0) at += length;
  return true;
}

/// The end of so many headers; nullptr when they are malformed.
const std::byte* skip_headers(const std::byte* at, const std::byte* stop, std::int64_t count) {
  std::int64_t name = 0;
  for (; count > 0; --count) {
    if (!get(at, stop, name) || name < 0 || name > stop - at) return nullptr;
    at += name;
    if (!skip(at, stop)) return nullptr;
  }
  return count == 0 ? at : nullptr;
}

/// A varint of one byte or two, still zigzag; false for a longer one. Reads two bytes.
[[gnu::always_inline]] inline bool get_short(const std::byte*& at, std::uint32_t& out) {
  const auto low = std::to_integer<std::uint32_t>(at[0]);
  if (low < 0x80) {
    out = low;
    at += 1;
    return true;
  }
  const auto high = std::to_integer<std::uint32_t>(at[1]);
  out = (low & 0x7f) | (high << 7);
  at += 2;
  return high < 0x80;
}

/// Skips a key or value of less than 8 KB, or a null, which clears `present`.
[[gnu::always_inline]] inline bool skip_short(const std::byte*& at, const std::byte* stop,
                                              bool& present) {
  std::uint32_t length = 0;
  if (stop - at < 2 || !get_short(at, length)) return false;
  if (length == 1) {
    present = false;
    return true;
  }
  at += length / 2;
  return length % 2 == 0;
}

/// The state of a pass over the records of a batch.
struct RecordPass {
  std::int64_t offset_delta_min;  ///< allowed for the next record
  std::int64_t offset_delta_max;
  std::int64_t time_delta_max;  ///< seen so far
  bool all_have_keys;
};

/// Most records are short and have no headers: the end of one that is, and is sound; nullptr leaves
/// it to others. It takes a third of the time.
[[gnu::always_inline]] inline const std::byte* pass_short(const std::byte* at, const std::byte* end,
                                                          RecordPass& pass) {
  constexpr std::ptrdiff_t kFixedPart = 7;  // size, attributes, time and offset, of two bytes each
  std::uint32_t size = 0;
  std::uint32_t time = 0;
  std::uint32_t offset = 0;
  if (end - at < kFixedPart || !get_short(at, size) || size % 2 != 0) return nullptr;
  if (size / 2 > end - at) return nullptr;
  const std::byte* const stop = at + size / 2;
  ++at;
  if (!get_short(at, time) || time % 2 != 0) return nullptr;
  if (!get_short(at, offset) || offset % 2 != 0) return nullptr;
  if (offset / 2 < pass.offset_delta_min || offset / 2 > pass.offset_delta_max) return nullptr;
  bool has_value = true;
  if (!skip_short(at, stop, pass.all_have_keys) || !skip_short(at, stop, has_value)) return nullptr;
  if (stop - at != 1 || *at != std::byte{0}) return nullptr;
  pass.offset_delta_min = offset / 2 + 1;
  pass.time_delta_max = std::max<std::int64_t>(pass.time_delta_max, time / 2);
  return stop;
}

}  // namespace

std::optional<RecordSummary> summarize_records(Bytes block, const BatchHeader& h) {
  const std::byte* at = block.data();
  const std::byte* const end = at + block.size();
  // Above a difference that overflows nothing is told here.
  constexpr std::int64_t kTimeMax = std::int64_t{1} << 60;
  const std::int64_t base_time = h.base_timestamp.value();
  if (base_time > kTimeMax || base_time < -kTimeMax) return std::nullopt;
  RecordPass pass{0, h.last_offset_delta, -kTimeMax, true};
  std::int64_t time_delta_min = 0;  // pass_short() takes no negative delta
  for (std::int32_t n = 0; n < h.count; ++n) {
    if (const std::byte* const next = pass_short(at, end, pass)) {
      at = next;
      continue;
    }
    std::int64_t length = 0;
    if (!get(at, end, length) || length < 1 || length > end - at) return std::nullopt;
    const std::byte* const stop = at + length;
    std::int64_t time = 0;
    std::int64_t offset = 0;
    std::int64_t headers = 0;
    if (!get(++at, stop, time) || time > kTimeMax || time < -kTimeMax) return std::nullopt;
    if (!get(at, stop, offset) || offset < pass.offset_delta_min) return std::nullopt;
    if (offset > pass.offset_delta_max) return std::nullopt;
    // A negative varint, here a null key, is odd.
    if (at < stop && std::to_integer<int>(*at) % 2 != 0) pass.all_have_keys = false;
    if (!skip(at, stop) || !skip(at, stop) || !get(at, stop, headers)) return std::nullopt;
    if ((headers != 0 ? skip_headers(at, stop, headers) : at) != stop) return std::nullopt;
    at = stop;
    pass.offset_delta_min = offset + 1;
    pass.time_delta_max = std::max(pass.time_delta_max, time);
    time_delta_min = std::min(time_delta_min, time);
  }
  if (at != end) return std::nullopt;
  return RecordSummary{TimestampMs(base_time + time_delta_min),
                       TimestampMs(base_time + pass.time_delta_max), pass.all_have_keys};
}

std::string records_flaw(const BatchView& batch, Decompressor& decompressor, Buffer& scratch) {
  return records_flaw(batch, decompressor, scratch, kDecompressedBytesMax).value_or("");
}

Result<std::string> records_flaw(const BatchView& batch, Decompressor& decompressor,
                                 Buffer& scratch, std::size_t bytes_max) {
  const BatchHeader& h = batch.header;
  if (h.count == 0) {
    const bool odd = h.codec() == Codec::kNone && !batch.block().empty();
    return std::string(odd ? "an empty batch has extra bytes after its header" : "");
  }
  if (h.codec() == Codec::kNone && !h.control()) {
    const auto summary = summarize_records(batch.block(), h);
    if (summary && (h.append_time() || summary->newest <= h.max_timestamp)) return std::string();
  }
  Bytes block = batch.block();
  if (h.codec() != Codec::kNone) {
    const auto done = decompressor.decompress(h.codec(), block, bytes_max, scratch);
    if (!done && done.error().code == Errc::kTooLarge) return fail(done.error());
    if (!done) return done.error().message();
    block = scratch.bytes();
  }
  RecordIterator records(block, h.count, h.base_offset, h.last_offset_delta, h.base_timestamp,
                         h.max_timestamp, h.append_time());
  Offset offset_min = h.base_offset;
  std::int32_t n = 0;
  while (const RecordView* r = records.next()) {
    if (r->offset < offset_min || r->offset > h.last_offset())
      return fmt::format("record {} of the batch has offset {}", n, r->offset.value());
    if (r->timestamp > h.max_timestamp)
      return fmt::format("the timestamp at offset {} is later than the batch's max timestamp",
                         r->offset.value());
    offset_min = r->offset + 1;
    ++n;
  }
  if (!records.ok())
    return n < h.count ? fmt::format("record {} of the batch is malformed", n)
                       : std::string("extra bytes follow the last record of the batch");
  return std::string(h.control() && !control_type(batch) ? "a control batch without a key" : "");
}

}  // namespace spool
