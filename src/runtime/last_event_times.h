#pragma once
/// Remembers the last timestamp that produce has parsed from the lines of each log file. A line
/// without a time of its own, as in a stack trace, inherits that timestamp, even in a later run.
///
/// With --resume, the times are saved in the checkpoint's note that begins with `options`. Each is
/// a word `time=KEY,MS`, where KEY comes from key_of(). Older releases ignore these words.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace spool {

/// The time zone in which a job reads local times. It is saved as the word `zone=READ,TZ`, where
/// READ stands for `has_read_local` and TZ for `name`.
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
