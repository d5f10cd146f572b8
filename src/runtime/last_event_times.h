#pragma once
/// The last event time of each log, which its lines without a time inherit. A checkpoint has them
/// as words `time=LOG,MS` in the note of the options, where older releases ignore them.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace spool {

/// The value of TZ with which a job reads times. Saved as `zone=READ,TZ`.
struct JobZone {
  std::optional<std::string> name;
  bool has_read_local = false;
};

class LastEventTimes {
 public:
  JobZone zone;

  /// The key of the log with this name, which a file shares with its rotations.
  [[nodiscard]] static std::uint32_t key_of(std::string_view log);

  void set(std::uint32_t log, TimestampMs time);
  [[nodiscard]] std::optional<TimestampMs> of(std::uint32_t log) const;
  /// Of all logs.
  [[nodiscard]] std::optional<TimestampMs> latest();

  /// Each has a blank before it.
  [[nodiscard]] std::string words() const;
  /// Ignores other words.
  void parse_word(std::string_view word);

 private:
  std::map<std::uint32_t, TimestampMs> times_;
  std::optional<TimestampMs> latest_;  ///< unless a time has changed since it was computed
};

}  // namespace spool
