#pragma once
/// Remembers the last timestamp that produce has parsed from the lines of each log file. A line
/// without a time of its own, as in a stack trace, inherits that timestamp, even in a later run.
///
/// With --resume, the times are saved in the checkpoint, as extra words in the note that lists the
/// job's options. Each word is `time=KEY,MS`, where KEY comes from key_of(). Older releases ignore
/// these words.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace spool {

/// The time zone in which a job reads times that name no zone. It is saved so that a run without
/// the variable TZ uses the same zone. The word is `zone=READ,TZ`, where READ is `has_read_local`
/// (0 or 1) and TZ is `name` in hex.
struct JobZone {
  std::optional<std::string> name;  ///< The latest value of TZ, if any run has had that variable.
  bool has_read_local = false;      ///< The job has read a time that names no zone.
};

/// Holds the times of at most 1,000 logs. A further log displaces the one with the oldest time.
/// The class is not thread-safe.
class LastEventTimes {
 public:
  JobZone zone;

  /// Returns the key for set() and of(): a checksum of the log's name. A file and its rotations,
  /// such as app.log and app.log.1, are one log and share the key.
  [[nodiscard]] static std::uint32_t key_of(std::string_view log);

  /// Replaces the time of the log with this key, even by an earlier time.
  void set(std::uint32_t log, TimestampMs time);
  /// Returns the time of the log with this key, or nullopt if none is remembered.
  [[nodiscard]] std::optional<TimestampMs> of(std::uint32_t log) const;
  /// Returns the greatest time of all logs, or nullopt if there are none.
  [[nodiscard]] std::optional<TimestampMs> latest();

  /// Returns the times and the zone as words for the note, each with a blank before it.
  [[nodiscard]] std::string words() const;
  /// Restores a time or the zone from one word of the note. Other words are ignored.
  void parse_word(std::string_view word);

 private:
  std::map<std::uint32_t, TimestampMs> times_;
  std::optional<TimestampMs> latest_;  ///< Caches the result of latest() until the next set().
};

}  // namespace spool
