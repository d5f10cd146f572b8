#pragma once
/// Keeps an input record while the user's program works on it. A runner needs the copy to write a
/// dead letter (--dead-letter), or to give a result the key, timestamp and headers of its input.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backend/producer.h"

namespace spool {

/// Owns the record as the input has it, whatever decoding or formatting the program sees.
struct RecordCopy {
  /// Makes a record without a key, a value or headers, which does not count as a tombstone.
  RecordCopy(Offset at, TimestampMs time) : offset(at), timestamp(time) {}
  /// Copies `record`. Without `with_value` the value is left out, to save memory.
  RecordCopy(const RecordView& record, bool with_value)
      : offset(record.offset),
        timestamp(record.timestamp),
        key(record.key),
        is_tombstone(!record.value) {
    if (with_value) value = record.value;
    for (const HeaderView& header : *record.headers)
      headers.emplace_back(header.name, header.value);
  }

  /// Returns the record for a producer. It borrows from this copy, and from `scratch` for the
  /// headers.
  [[nodiscard]] ProducerRecord view(std::vector<HeaderView>& scratch) const {
    scratch.clear();
    for (const auto& [name, text] : headers)
      scratch.push_back({name, text});
    return {timestamp, key, value, scratch};
  }
  /// Returns roughly how much memory the copy uses.
  [[nodiscard]] std::size_t bytes() const {
    std::size_t sum = sizeof *this + (key ? key->size() : 0) + (value ? value->size() : 0);
    for (const auto& [name, text] : headers)
      sum += sizeof headers.front() + name.size() + (text ? text->size() : 0);
    return sum;
  }

  Offset offset;
  TimestampMs timestamp;
  std::optional<std::string> key;
  std::optional<std::string> value;  ///< It is unset for a tombstone, and if it was not copied.
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
  bool is_tombstone = false;  ///< The original's value is null.
};

}  // namespace spool
