#pragma once
/// Remembers the last event time of each log file from which produce takes its records' timestamps.
/// A line without a time of its own, as in a stack trace, inherits that time, even in a later run.
///
/// With --resume, a checkpoint has the times as words `time=LOG,MS` in its `options` note, where
/// older releases ignore them.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace spool {

/// The time zone in which a job reads local times. It is saved as the word `zone=READ,TZ`.
struct JobZone {
  std::optional<std::string> name;  ///< The latest value of TZ, if any run has had that variable.
  bool has_read_local = false;      ///< The job has read a time that names no zone.
};

/// Holds the times of at most 1,000 logs. A further log displaces the one with the oldest time.
/// The class is not thread-safe.
class LastEventTimes {
 public:
  JobZone zone;

  /// Returns the key of the log with this name, which is a checksum. A file and its rotations are
  /// one log, and share the key.
  [[nodiscard]] static std::uint32_t key_of(std::string_view log);

  /// Replaces the time of the log with this key, even by an earlier time.
  void set(std::uint32_t log, TimestampMs time);
  [[nodiscard]] std::optional<TimestampMs> of(std::uint32_t log) const;
  /// Returns the greatest time of all logs.
  [[nodiscard]] std::optional<TimestampMs> latest();

  /// Returns the times and the zone as words for the note, each with a blank before it.
  [[nodiscard]] std::string words() const;
  /// Restores what one of those words says. It ignores any other word.
  void parse_word(std::string_view word);

 private:
  std::map<std::uint32_t, TimestampMs> times_;
  std::optional<TimestampMs> latest_;  ///< Caches the result of latest() until the next set().
};

}  // namespace spool
