#pragma once
/// The options that set the key, timestamp and headers of a record that produce, replay or
/// `consume --to` stores. The command line is parsed into this struct, and RecordShaper applies it.

#include <optional>
#include <string>
#include <vector>

#include "format/jq/json_query.h"
#include "format/time_format.h"
#include "format/values.h"

namespace spool {

struct ShapeOptions {
  std::optional<std::string> key;        ///< Every record gets this key.
  bool source_key = false;               ///< --source-key makes the input file's name the key.
  std::optional<JsonQuery> key_from;     ///< --key-from computes the key from the value.
  std::optional<TimestampMs> timestamp;  ///< Every record gets this timestamp.
  /// `--timestamps now` or `--timestamp-from now` gives each record the current time.
  bool timestamps_now = false;
  /// `--timestamps keep` is given explicitly, so a result of --exec keeps even an expired time.
  bool timestamps_keep = false;
  std::optional<JsonQuery> timestamp_from;  ///< --timestamp-from computes the time from the value.
  std::optional<TimeFormat> timestamp_format;  ///< --timestamp-format says how times are written.
  std::vector<HeaderArgument> headers;         ///< These are added after the record's own headers.
  std::optional<std::string> source_header;  ///< A header of this name gets the input file's name.

  /// `--on-bad keyless` is given: a record is stored even if its key or time cannot be computed.
  bool keeps_incomplete = false;
  bool inherits_times = false;  ///< A record without a time gets that of the record before it.
  /// --timestamp-from is tried on tombstones too, since its expression may read a header instead of
  /// the value. If the expression fails on a tombstone, the tombstone keeps its timestamp.
  bool times_tombstones = false;
  std::size_t record_bytes_max = SIZE_MAX;  ///< This is the limit of --max-record-bytes.

  // The remaining fields only choose the hints of error messages.
  bool offers_keyless = false;  ///< The user could add `--on-bad keyless`.
  bool reads_table = false;  ///< Each value is a CSV row, so a missing field is a missing column.
  bool has_command = false;  ///< The records are the output of --exec.
  /// The option that names the program, such as "--exec", if --timestamp-from reads that program's
  /// results instead of its input. Otherwise this is empty.
  std::string_view timed_program;

  /// Returns whether the key or the timestamp is computed from the record's value.
  [[nodiscard]] bool reads_value() const { return key_from || timestamp_from; }
};

}  // namespace spool
