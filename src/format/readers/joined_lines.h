#pragma once
/// --record-start: a record is a line that matches a pattern, and the lines up to the next match.

#include <memory>

#include "format/pattern.h"
#include "format/readers/record_reader.h"

namespace spool {

/// The pattern is matched against at most this many bytes of a line.
inline constexpr std::size_t kRecordStartBytesMax = std::size_t{64} << 10;

/// `line` is without its newline.
[[nodiscard]] inline bool starts_record(const Regex& start, std::string_view line) {
  line = line.substr(0, kRecordStartBytesMax);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return start.matches(line);
}

/// More input may follow `eof`; it starts a new record. `is_first`: no record precedes `from`.
[[nodiscard]] std::unique_ptr<RecordReader> read_joined_lines(std::shared_ptr<const Regex> start,
                                                              std::size_t bytes_max, InputMark from,
                                                              bool is_first);

}  // namespace spool
