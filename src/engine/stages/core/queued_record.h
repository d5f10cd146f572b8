#pragma once
/// Serializes the records that wait on either side of the user's program in `spool produce` and
/// `spool replay`: input in InputQueue, and results in HeldResults.
///
/// An entry is a QueuedHead, followed by the key, the value and the headers. Each header is a name
/// and a value, and each of those has a 32-bit length before it, which is -1 for null. HeldResults
/// saves entries for a rerun, so this layout and the order of the fields are a file format.

#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "base/buffer.h"

namespace spool {

static_assert(std::endian::native == std::endian::little, "files of results are little-endian");

/// The fixed part of an entry. The comments below describe a result. In InputQueue, `source` is
/// instead the entry's number of records, and `topic` is the kind of entry.
struct QueuedHead {
  /// As `key_bytes`, this marks an entry whose value is a block of lines, each of them a result.
  static constexpr std::int32_t kLines = -2;

  std::int64_t offset = 0;  ///< This is the offset of the input record.
  std::int64_t timestamp = 0;
  std::int32_t source = 0;       ///< This is the id of the input partition.
  std::int32_t partition = 0;    ///< The result goes to this partition.
  std::int32_t topic = 0;        ///< This is an index into the owner's list of topics.
  std::int32_t key_bytes = 0;    ///< It is -1 for a null key.
  std::int32_t value_bytes = 0;  ///< It is -1 for a null value.
  std::int32_t header_bytes = 0;

  /// Reads a head from `at`, which must have a whole one but need not be aligned.
  [[nodiscard]] static QueuedHead at(const std::byte* at) {
    QueuedHead out;
    std::memcpy(&out, at, sizeof out);
    return out;
  }
  /// Returns the size of the entry, including this head.
  [[nodiscard]] std::size_t bytes() const {
    return sizeof *this + static_cast<std::size_t>(std::max(key_bytes, 0)) +
           static_cast<std::size_t>(std::max(value_bytes, 0)) +
           static_cast<std::size_t>(header_bytes);
  }
};

/// Appends an entry for `record`. Only the offset, source, partition and topic come from `head`.
inline void append_queued(Buffer& out, QueuedHead head, const ProducerRecord& record) {
  const auto put = [&](const std::optional<std::string_view>& text) {
    if (text) out.append(as_bytes(*text));
    return text ? static_cast<std::int32_t>(text->size()) : -1;
  };
  const std::size_t at = out.size();
  out.resize(at + sizeof head);
  head.timestamp = record.timestamp.value();
  head.key_bytes = put(record.key);
  head.value_bytes = put(record.value);
  const std::size_t headers_at = out.size();
  for (const HeaderView& header : record.headers)
    for (const auto& text : {std::optional(header.name), header.value}) {
      const std::size_t length_at = out.size();
      out.resize(length_at + sizeof(std::int32_t));
      const std::int32_t length = put(text);
      std::memcpy(out.data() + length_at, &length, sizeof length);
    }
  head.header_bytes = static_cast<std::int32_t>(out.size() - headers_at);
  std::memcpy(out.data() + at, &head, sizeof head);
}

/// Returns the record of the whole entry at `at`. It borrows from the entry, and from `headers`,
/// which is overwritten.
inline RecordView read_queued(const std::byte* at, std::vector<HeaderView>& headers) {
  const QueuedHead head = QueuedHead::at(at);
  const std::byte* const end = at + head.bytes();
  at += sizeof head;
  const auto read_text = [&](std::int32_t length) -> std::optional<std::string_view> {
    if (length < 0) return std::nullopt;
    at += length;
    return as_text({at - length, static_cast<std::size_t>(length)});
  };
  const auto read_counted = [&] {
    std::int32_t length = 0;
    std::memcpy(&length, at, sizeof length);
    at += sizeof length;
    return read_text(length);
  };
  const RecordView out{Offset(head.offset), TimestampMs(head.timestamp), read_text(head.key_bytes),
                       read_text(head.value_bytes), &headers};
  headers.clear();
  while (at < end)
    headers.push_back({read_counted().value_or(""), read_counted()});
  return out;
}

}  // namespace spool
