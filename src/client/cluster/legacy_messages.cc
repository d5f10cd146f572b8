#include "client/cluster/legacy_messages.h"

#include <optional>
#include <utility>
#include <vector>

#include <xxhash.h>
#include <zlib.h>

#include "record/builder.h"
#include "record/compress.h"

namespace spool::remote {
namespace {

// An entry is an offset (8 bytes), a size (4), a CRC-32 of the rest (4), the magic byte, the
// attributes (1), in v1 a timestamp (8), and a key and a value with lengths of 4 bytes.
constexpr std::size_t kEntrySizeAt = 8;
constexpr std::size_t kEntryCrcAt = 12;
constexpr std::size_t kEntryMagicAt = 16;
constexpr unsigned kLegacyCodecBits = 7;
constexpr unsigned kLegacyAppendTimeBit = 8;
constexpr std::size_t kMessageSetBytesMax = std::size_t{1} << 30;

struct LegacyMessage {
  Offset offset;
  bool is_v0 = false;
  Codec codec = Codec::kNone;
  bool append_time = false;
  TimestampMs timestamp{-1};
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
};

/// Removes the first entry, which may also be a v2 batch. Empty if it is not whole.
Bytes take_entry(Bytes& records) {
  if (records.size() <= kEntryMagicAt) return {};
  const std::size_t size = kEntryCrcAt + load_be<std::uint32_t>(records.data() + kEntrySizeAt);
  if (size <= kEntryMagicAt || size > records.size()) return {};
  return std::exchange(records, records.subspan(size)).first(size);
}

bool is_legacy_entry(Bytes entry) {
  return entry[kEntryMagicAt] <= std::byte{1};
}

std::optional<LegacyMessage> parse_message(Bytes entry) {
  if (entry.empty() || !is_legacy_entry(entry)) return std::nullopt;
  Bytes left = entry.subspan(kEntryMagicAt);
  LegacyMessage out;
  out.offset = Offset(load_be<std::int64_t>(entry.data()));
  out.is_v0 = left[0] == std::byte{0};
  const std::size_t head = out.is_v0 ? 2 : 10;
  if (left.size() < head || out.offset < Offset(0) || out.offset == Offset(INT64_MAX) ||
      ::crc32_z(0, reinterpret_cast<const Bytef*>(left.data()), left.size()) !=
          load_be<std::uint32_t>(entry.data() + kEntryCrcAt))
    return std::nullopt;
  const auto attributes = std::to_integer<unsigned>(left[1]);
  out.codec = static_cast<Codec>(attributes & kLegacyCodecBits);
  out.append_time = !out.is_v0 && (attributes & kLegacyAppendTimeBit) != 0;
  if (!out.is_v0) out.timestamp = TimestampMs(load_be<std::int64_t>(left.data() + 2));
  left = left.subspan(head);
  for (auto* const field : {&out.key, &out.value}) {
    if (left.size() < sizeof(std::int32_t)) return std::nullopt;
    const auto length = load_be<std::int32_t>(left.data());
    left = left.subspan(sizeof length);
    if (length > std::ssize(left)) return std::nullopt;
    if (length < 0) continue;
    const auto size = static_cast<std::size_t>(length);
    *field = as_text(std::exchange(left, left.subspan(size)).first(size));
  }
  return left.empty() && out.codec <= Codec::kLz4 ? std::optional(out) : std::nullopt;
}

/// In v0 the checksum of an LZ4 frame's descriptor also covers the magic number (KIP-57).
void repair_lz4_descriptor(Buffer& frame) {
  constexpr std::size_t kFlagsAt = 4;
  constexpr unsigned kHasContentSize = 8;
  if (frame.size() <= kFlagsAt) return;
  std::byte* const flags = frame.data() + kFlagsAt;
  const std::size_t size = (std::to_integer<unsigned>(*flags) & kHasContentSize) != 0 ? 10 : 2;
  if (frame.size() > kFlagsAt + size)
    flags[size] = static_cast<std::byte>(XXH32(flags, size, 0) >> 8);
}

class MessageUpgrader {
 public:
  /// False, with nothing added, if the entry is damaged.
  [[nodiscard]] bool add_entry(Bytes entry) {
    if (!is_legacy_entry(entry)) {
      seal();
      out_.append(entry);
      return true;
    }
    const auto message = parse_message(entry);
    if (!message) return false;
    if (message->codec != Codec::kNone) return add_compressed(*message);
    add(*message);
    return true;
  }
  [[nodiscard]] Buffer finish() {
    seal();
    return std::move(out_);
  }

 private:
  /// The wrapper has the offset of its last message. In v1 those inside are relative.
  bool add_compressed(const LegacyMessage& wrapper) {
    Buffer block;
    block.append(as_bytes(wrapper.value.value_or("")));
    if (wrapper.is_v0 && wrapper.codec == Codec::kLz4) repair_lz4_descriptor(block);
    if (!decompressor_.decompress(wrapper.codec, block.bytes(), kMessageSetBytesMax, scratch_))
      return false;
    std::vector<LegacyMessage> inner;
    for (Bytes left = scratch_.bytes(); !left.empty();) {
      const auto message = parse_message(take_entry(left));
      if (!message || message->codec != Codec::kNone ||
          (!inner.empty() && message->offset <= inner.back().offset))
        return false;
      inner.push_back(*message);
    }
    if (inner.empty() || wrapper.offset < inner.back().offset) return false;
    const std::int64_t base = wrapper.is_v0 ? 0 : wrapper.offset - inner.back().offset;
    for (LegacyMessage& message : inner) {
      message.offset = message.offset + base;
      message.append_time = wrapper.append_time;
      if (wrapper.append_time) message.timestamp = wrapper.timestamp;
      add(message);
    }
    return true;
  }

  void add(const LegacyMessage& message) {
    const auto time = message.append_time ? std::optional(message.timestamp) : std::nullopt;
    if (message.offset != next_ || time != append_time_) seal();
    builder_.add(message.timestamp, message.key, message.value);
    append_time_ = time;
    next_ = message.offset + 1;
    if (builder_.size() >= kBatchBytes) seal();
  }

  void seal() {
    if (builder_.empty()) return;
    const MutableBytes batch = *builder_.seal(Codec::kNone, nullptr);
    place_batch(batch, next_ - builder_.count(), Epoch(-1));
    if (append_time_) set_append_time(batch, *append_time_);
    out_.append(batch);
    builder_.reset();
  }

  static constexpr std::size_t kBatchBytes = std::size_t{64} << 10;
  Buffer out_;
  Buffer scratch_;
  Decompressor decompressor_;
  BatchBuilder builder_;
  Offset next_;  ///< after the last record of `builder_`
  std::optional<TimestampMs> append_time_;
};

}  // namespace

bool has_legacy_messages(Bytes records) {
  for (Bytes entry; !(entry = take_entry(records)).empty();)
    if (is_legacy_entry(entry)) return true;
  return false;
}

Result<Buffer> upgrade_messages(Bytes records) {
  MessageUpgrader upgrader;
  for (Bytes entry; !(entry = take_entry(records)).empty();)
    if (!upgrader.add_entry(entry)) break;
  Buffer out = upgrader.finish();
  if (out.size() == 0) return fail(Errc::kCorrupt, "the message in format v0 or v1 is damaged");
  return out;
}

}  // namespace spool::remote
