#pragma once
/// A record as the input parsers of produce hand it over.

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "record/record.h"

namespace spool {

/// Returns whether a timestamp in the input has ten digits. As milliseconds, it would be in 1970.
[[nodiscard]] constexpr bool looks_like_seconds(std::int64_t timestamp) {
  return timestamp >= 1'000'000'000 && timestamp < 10'000'000'000;
}

/// What a record holds, without what the format adds to it.
inline std::size_t content_bytes(const std::optional<std::string_view>& key,
                                 const std::optional<std::string_view>& value,
                                 std::span<const HeaderView> headers) {
  std::size_t bytes = (key ? key->size() : 0) + (value ? value->size() : 0);
  for (const HeaderView& h : headers)
    bytes += h.name.size() + (h.value ? h.value->size() : 0);
  return bytes;
}

/// Borrows from the input buffer or from the parser that filled it; each parser says how long.
struct ParsedRecord {
  std::optional<std::string_view> topic;  ///< nullopt = the input names none
  std::optional<std::string_view> key;    ///< nullopt = null
  std::optional<std::string_view> value;  ///< nullopt = null, a tombstone
  std::vector<HeaderView> headers;
  std::optional<PartitionId> partition;
  std::optional<TimestampMs> timestamp;  ///< kNoTimestamp when the input says -1
  bool value_given = false;              ///< false: the input has no value at all, not even a null
  bool key_given = false;
  bool key_is_json = false;  ///< the key is the text of a JSON value other than a string
  bool headers_given = false;
  bool offset_given = false;  ///< the record is from a dump of a topic

  /// Empties everything; keeps the capacity of `headers`.
  void clear() {
    topic = key = value = std::nullopt;
    headers.clear();
    partition.reset();
    timestamp.reset();
    value_given = key_given = key_is_json = headers_given = offset_given = false;
  }
};

}  // namespace spool
