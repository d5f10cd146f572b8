#pragma once
/// A record in a buffer or in a file of results: a head of fixed size, then its key, its value and
/// its headers.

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

struct QueuedHead {
  /// As `key_bytes`: the value is the text of ResultLines.
  static constexpr std::int32_t kLines = -2;

  std::int64_t offset = 0;
  std::int64_t timestamp = 0;
  std::int32_t source = 0;
  std::int32_t partition = 0;
  std::int32_t topic = 0;
  std::int32_t key_bytes = 0;  ///< -1 for null, as for the value
  std::int32_t value_bytes = 0;
  std::int32_t header_bytes = 0;

  /// Requires a whole head at `at`.
  [[nodiscard]] static QueuedHead at(const std::byte* at) {
    QueuedHead out;
    std::memcpy(&out, at, sizeof out);
    return out;
  }
  /// With the head.
  [[nodiscard]] std::size_t bytes() const {
    return sizeof *this + static_cast<std::size_t>(std::max(key_bytes, 0)) +
           static_cast<std::size_t>(std::max(value_bytes, 0)) +
           static_cast<std::size_t>(header_bytes);
  }
};

/// Takes the offset, the source, the partition and the topic from `head`.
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

/// The record whose head is at `at`. It borrows from there, and from `headers`.
inline RecordView read_queued(const std::byte* at, std::vector<HeaderView>& headers) {
  const QueuedHead head = QueuedHead::at(at);
  const std::byte* const end = at + head.bytes();
  at += sizeof head;
  const auto take = [&](std::int32_t length) -> std::optional<std::string_view> {
    if (length < 0) return std::nullopt;
    at += length;
    return as_text({at - length, static_cast<std::size_t>(length)});
  };
  const auto take_counted = [&] {
    std::int32_t length = 0;
    std::memcpy(&length, at, sizeof length);
    at += sizeof length;
    return take(length);
  };
  const RecordView out{Offset(head.offset), TimestampMs(head.timestamp), take(head.key_bytes),
                       take(head.value_bytes), &headers};
  headers.clear();
  while (at < end)
    headers.push_back({take_counted().value_or(""), take_counted()});
  return out;
}

}  // namespace spool
