#pragma once
/// The options that set the key, timestamp and headers of a record that is stored.

#include <optional>
#include <string>
#include <vector>

#include "format/jq/json_query.h"
#include "format/time_format.h"
#include "format/values.h"

namespace spool {

struct ShapeOptions {
  std::optional<std::string> key;
  bool source_key = false;
  std::optional<JsonQuery> key_from;
  std::optional<TimestampMs> timestamp;
  bool timestamps_now = false;
  std::optional<JsonQuery> timestamp_from;
  std::optional<TimeFormat> timestamp_format;
  std::vector<HeaderArgument> headers;
  std::optional<std::string> source_header;  ///< the name of the header

  /// --on-bad keyless: a record without its key or time is no bad record.
  bool keeps_incomplete = false;
  bool inherits_times = false;    ///< a record without a time gets that of the one before it
  bool times_tombstones = false;  ///< --timestamp-from is tried on them, as for a time in a header
  std::size_t record_bytes_max = SIZE_MAX;  ///< --max-record-bytes

  // For hints.
  bool offers_keyless = false;     ///< --on-bad keyless could be added
  bool reads_table = false;        ///< each value is a row, so a missing field is a missing column
  bool has_command = false;        ///< the records are its output
  std::string_view timed_program;  ///< the option of the program whose results have the times

  /// Whether anything is taken from the record's value.
  [[nodiscard]] bool reads_value() const { return key_from || timestamp_from; }
};

}  // namespace spool
