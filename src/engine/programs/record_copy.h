#pragma once
/// What is kept of a record while a command works on it.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backend/producer.h"

namespace spool {

/// As the log has it, whatever form the command is given.
struct RecordCopy {
  RecordCopy(Offset at, TimestampMs time) : offset(at), timestamp(time) {}
  RecordCopy(const RecordView& record, bool with_value)
      : offset(record.offset),
        timestamp(record.timestamp),
        key(record.key),
        is_tombstone(!record.value) {
    if (with_value) value = record.value;
    for (const HeaderView& header : *record.headers)
      headers.emplace_back(header.name, header.value);
  }

  /// Borrows from this, and from `scratch`.
  [[nodiscard]] ProducerRecord view(std::vector<HeaderView>& scratch) const {
    scratch.clear();
    for (const auto& [name, text] : headers)
      scratch.push_back({name, text});
    return {timestamp, key, value, scratch};
  }
  /// Roughly, in memory.
  [[nodiscard]] std::size_t bytes() const {
    std::size_t sum = sizeof *this + (key ? key->size() : 0) + (value ? value->size() : 0);
    for (const auto& [name, text] : headers)
      sum += sizeof headers.front() + name.size() + (text ? text->size() : 0);
    return sum;
  }

  Offset offset;
  TimestampMs timestamp;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
  bool is_tombstone = false;
};

}  // namespace spool
