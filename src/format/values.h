#pragma once
/// The values of options, from text: durations, sizes, times, delimiters, partitions, headers.
///
/// Every function takes the whole text or fails with Errc::kUsage; the message quotes the text and
/// says what is accepted. Nothing is rounded up, no blank is skipped, nothing negative is taken.
/// All but parse_time are pure; that one reads the process's time zone ($TZ).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace spool {

/// Behind a message about a value that begins with '=', for those who wrote -w=1.
inline constexpr std::string_view kNoEqualSign = " (an option's letter takes no '=')";

/// The parts between the separators; of an empty text none.
[[nodiscard]] std::vector<std::string_view> split(std::string_view text, char separator);

[[nodiscard]] constexpr bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

[[nodiscard]] constexpr bool is_letter(char c) {
  return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

/// Milliseconds. `500ms 30s 5m 6h 7d 2w`, several from long to short (`1h30m`), a fraction
/// (`1.5h`), `0`, and ISO 8601 with weeks, days and times (`PT6H`, `P1DT2H`, `PT0.5S`). Years and
/// months are refused: they have no fixed length. What is below a millisecond is cut off.
[[nodiscard]] Result<std::int64_t> parse_duration_ms(std::string_view text);

/// Bytes. Digits, then nothing or one of k, M, G, T in either case: powers of 1024.
[[nodiscard]] Result<std::int64_t> parse_size_bytes(std::string_view text);

/// A time, never before 1970:
///   digits                        up to 10 seconds, 13 milliseconds (other counts are ambiguous)
///   digits.digits                 seconds and a fraction
///   YYYY-MM-DD                    midnight
///   YYYY-MM-DD[T ]HH:MM[:SS[.f]]  then nothing, `Z`, `+05:30`, `+0530` or `+05`
///   a duration                    that long before `now`
///   now, today, yesterday         the last two at midnight
/// Without a zone local time is meant; a time that a clock change skips or repeats has the offset
/// from before the change.
[[nodiscard]] Result<TimestampMs> parse_time(std::string_view text, TimestampMs now);

/// How a text for parse_time() is written.
struct TimeSpelling {
  bool is_civil = false;  ///< a day or a time of day, unlike a Unix time or a duration
  std::optional<std::int64_t> offset_ms = {};  ///< of its zone, east of UTC

  [[nodiscard]] bool is_local() const { return is_civil && !offset_ms; }
};
[[nodiscard]] TimeSpelling time_spelling(std::string_view text);

/// Parses many times of the forms that begin with YYYY-MM-DD, as parse_time() does. mktime(3) is
/// slow, so this remembers the local zone's offset for each day on which it does not change.
class CivilTimeParser {
 public:
  /// nullopt for any other text, and before 1970.
  [[nodiscard]] std::optional<TimestampMs> parse(std::string_view text);
  /// A local time, by its day since 1970. nullopt before 1970.
  [[nodiscard]] std::optional<TimestampMs> local(std::int64_t day, std::int64_t ms_of_day);
  [[nodiscard]] bool has_read_local() const { return !offsets_.empty(); }
  /// If the last local time was in a repeated hour: how much later it came again. Else 0, as for
  /// a second call.
  [[nodiscard]] std::int64_t take_repeat_ms() { return std::exchange(repeat_ms_, 0); }

 private:
  /// By days since 1970, the milliseconds east of UTC; nullopt around a change of the clocks.
  std::unordered_map<std::int64_t, std::optional<std::int64_t>> offsets_;
  std::int64_t repeat_ms_ = 0;
};

/// The bytes that a delimiter option means; escapes as in escapes.h. May be empty: what that means
/// is the option's affair.
[[nodiscard]] Result<std::string> parse_delimiter(std::string_view text);

/// `0,2,4-7`: ascending, without duplicates. At most kPartitionListMax.
[[nodiscard]] Result<std::vector<PartitionId>> parse_partitions(std::string_view text);
inline constexpr std::size_t kPartitionListMax = 1'000'000;

struct HeaderArgument {
  std::string name;
  std::optional<std::string> value;  ///< nullopt = null
};

/// `NAME=VALUE` or `NAME:VALUE`, split at whichever separator comes first; nothing behind it is an
/// empty value, no separator at all a null one. The name must not be empty.
[[nodiscard]] Result<HeaderArgument> parse_header(std::string_view text);

/// A whole number within bounds; Errc::kUsage names the option.
[[nodiscard]] Result<std::int64_t> read_number(std::string_view option, std::string_view text,
                                               std::int64_t min, std::int64_t max);

}  // namespace spool
