#pragma once
/// Where to start and to end reading: the grammar of -o, --from and --until.
///
///   start beginning earliest | end latest | N | +N (from the start) | -N (from the end)
///   N:  :N  N:M              from an offset, until an offset, both; ends are exclusive
///   @t  @t:u  @:u            from a time, until a time; a time as parse_time takes it
///   @t:+d                    from a time, for a duration
///   s@MS  e@MS               kcat's: from, until a time in milliseconds
///   stored                   from where a group, or a file of offsets, has stopped
///   P=SPEC                   for partition P alone

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "backend/time_range.h"
#include "base/ids.h"
#include "base/reporter.h"
#include "base/result.h"

namespace spool {

struct Bound {
  enum class Kind { kStart, kEnd, kOffset, kFromStart, kFromEnd, kTime };
  Kind kind = Kind::kStart;
  std::int64_t value = 0;  ///< offset, count, or milliseconds
  std::string warning{};   ///< set if a time is probably not what the user meant
  std::string remedy{};    ///< the hint of that warning
  bool is_local = false;   ///< a time that depends on $TZ
  bool moves = false;      ///< a time that depends on the clock, such as 1h or yesterday

  /// Whether it means the same in every run.
  [[nodiscard]] bool is_fixed() const {
    return kind == Kind::kOffset || (kind == Kind::kTime && !moves);
  }
  /// The offset that it names in a log of [start, end). A time needs a look-up instead.
  [[nodiscard]] Offset offset_in(Offset start, Offset end) const {
    if (kind == Kind::kOffset) return Offset(value);
    const std::int64_t step = std::min(value, end - start);
    return kind == Kind::kEnd || kind == Kind::kFromEnd ? end - step : start + step;
  }
};

struct OffsetSpec {
  std::optional<PartitionId> partition;
  std::optional<Bound> from;
  std::optional<Bound> until;
  bool stored = false;  ///< then there is no `from`
};

/// Errc::kUsage quotes the text.
[[nodiscard]] Result<OffsetSpec> parse_offset_spec(std::string_view text, TimestampMs now);
/// What --from and --until take: a whole number is an offset, anything else a time; `@` makes a
/// number a time.
[[nodiscard]] Result<Bound> parse_bound(std::string_view text, TimestampMs now);
/// Like parse_time(), but takes 20260303 as a date, and detects likely mistakes.
[[nodiscard]] Result<Bound> parse_time_bound(std::string_view text, TimestampMs now);

/// The times of --during, or of --from and --until. Either can be missing.
struct TimeBounds {
  std::optional<Bound> from;
  std::optional<Bound> until;
};

/// What --during takes: `T1..T2` with either side optional, or a whole local day. Reports likely
/// mistakes.
[[nodiscard]] Result<TimeBounds> parse_time_range(std::string_view text, TimestampMs now,
                                                  const Reporter& reporter);
/// As --during takes it, with both dates and zones.
[[nodiscard]] std::string time_range_text(const TimeRange& range);

/// Reports a time's warning. With a `label`, also reports the instant and the local zone.
void report_time(const Reporter& reporter, const std::optional<Bound>& bound,
                 std::string_view label = {});

/// For an offset that looks like a time in seconds or milliseconds since 1970.
[[nodiscard]] std::string time_hint(std::int64_t offset);

/// As in "2026-01-31 12:00:00.000 UTC".
[[nodiscard]] std::string instant_text(std::int64_t ms, bool local = false);

}  // namespace spool
