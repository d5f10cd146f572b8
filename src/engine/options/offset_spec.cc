#include "engine/options/offset_spec.h"

#include <algorithm>
#include <charconv>
#include <ctime>

#include <fmt/format.h>

#include "base/time_text.h"
#include "base/units.h"
#include "format/escapes.h"
#include "format/local_zone.h"
#include "format/values.h"

namespace spool {

namespace {

using Kind = Bound::Kind;

constexpr std::int64_t kPlausibleMsMin = 100'000'000'000;      // 1973
constexpr std::int64_t kPlausibleMsMax = 100'000'000'000'000;  // 5138

/// A time that depends on the clock means another instant then, even if it names a day.
TimestampMs a_week_after(TimestampMs now) {
  return TimestampMs(now.value() + 7 * units::kDayMs);
}

std::optional<std::int64_t> number(std::string_view text) {
  std::int64_t n = 0;
  if (text.empty() || text.front() < '0' || text.front() > '9') return std::nullopt;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), n);
  if (problem != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return n;
}

std::optional<Bound> offset_bound(std::string_view text) {
  if (text == "start" || text == "beginning" || text == "earliest" || text == "oldest")
    return Bound{Kind::kStart, 0};
  if (text == "end" || text == "latest" || text == "newest") return Bound{Kind::kEnd, 0};
  if (text.starts_with('+'))
    if (const auto n = number(text.substr(1))) return Bound{Kind::kFromStart, *n};
  if (text.starts_with('-'))
    if (const auto n = number(text.substr(1))) return Bound{Kind::kFromEnd, *n};
  if (const auto n = number(text)) return Bound{Kind::kOffset, *n};
  return std::nullopt;
}

/// Returns 2026-03-03 for 20260303, which as a Unix time would be in 1970, and other text
/// unchanged.
std::string with_date_hyphens(std::string_view text) {
  const std::string_view digits = text.substr(text.starts_with('@') ? 1 : 0);
  if (digits.size() != 8 || !number(digits) || digits < "1970" || digits >= "2100")
    return std::string(text);
  return fmt::format("{}-{}-{}", digits.substr(0, 4), digits.substr(4, 2), digits.substr(6));
}

/// A Unix time. Values near 1970 or millennia away usually have the wrong unit or are dates.
Bound epoch_bound(std::string_view text, std::int64_t ms, bool suspect, std::string_view advice) {
  Bound out{Kind::kTime, ms};
  if (!suspect) return out;
  out.warning = fmt::format("{} was read as the Unix time {}", in_quotes(text), instant_text(ms));
  out.remedy = advice;
  return out;
}

/// Ignores whether $TZ is valid, so that an unknown zone cannot change where a range is split.
Result<Bound> read_time_bound(std::string_view given, TimestampMs now) {
  const std::string text = with_date_hyphens(given);
  TRY_ASSIGN(const TimestampMs time, parse_time(text, now));
  const bool numeric = text.find_first_not_of("@0123456789.") == std::string_view::npos;
  const bool early = time.value() > 0 && time.value() < kPlausibleMsMin && text.size() < 13;
  const bool date_and_hour =
      text.size() == 10 && text.starts_with("20") && time > now &&
      parse_time(fmt::format("{}-{}-{} {}:00", text.substr(0, 4), text.substr(4, 2),
                             text.substr(6, 2), text.substr(8)),
                 now);
  Bound out =
      epoch_bound(text, time.value(), numeric && (early || date_and_hour),
                  "write a date as 2026-01-31, a time of day as 10:30 and a duration as 30m");
  out.is_local = time_spelling(text).is_local();
  out.moves = parse_time(text, a_week_after(now)) != time;
  return out;
}

Result<Bound> in_known_zone(Bound bound) {
  if (bound.is_local) TRY(check_local_zone());
  return bound;
}

std::optional<Bound> time_bound(std::string_view text, TimestampMs now) {
  if (text == "start" || text == "end") return offset_bound(text);
  if (text.starts_with('-')) text.remove_prefix(1);  // rpk writes "that long ago" so
  const auto time = read_time_bound(text, now);
  return time ? std::optional(*time) : std::nullopt;
}

/// The end of `@START:END`. `+2h` counts from the start. A bare `2h` counts back from now, which
/// differs from rpk.
std::optional<Bound> window_end(std::string_view start, const Bound& from, std::string_view end,
                                TimestampMs now) {
  if (end.starts_with('+')) {
    const auto length = parse_duration_ms(end.substr(1));
    if (!length || *length > INT64_MAX - from.value) return std::nullopt;
    return Bound{.kind = Kind::kTime, .value = from.value + *length, .moves = from.moves};
  }
  auto out = time_bound(end, now);
  if (out && end != "0" && parse_duration_ms(end) &&
      (!parse_duration_ms(start) || out->value <= from.value)) {
    out->warning =
        fmt::format("the end '{0}' was read as {0} ago, {1}", end, instant_text(out->value));
    out->remedy = fmt::format("write +{} to count from the start of the range", end);
  }
  return out;
}

std::ptrdiff_t colons(std::string_view text) {
  return std::count(text.begin(), text.end(), ':');
}

/// Splits at the ':' where both sides make sense; times have colons of their own. Where several
/// would do it is the one with equally many on both sides, else Errc::kUsage. An end with an @ is a
/// time, whatever the start is. False where none does.
template <class Parse>
Result<bool> split_range(std::string_view text, const Parse& parse, TimestampMs now,
                         OffsetSpec& out) {
  if (const auto whole = parse(text)) {
    out.from = whole;
    return true;
  }
  int found = 0;
  for (std::size_t at = text.find(':'); at != std::string_view::npos; at = text.find(':', at + 1)) {
    const std::string_view left = text.substr(0, at);
    const std::string_view right = text.substr(at + 1);
    if (left.empty() && right.empty()) continue;
    const auto from = left.empty() ? std::optional<Bound>() : parse(left);
    const auto until = right.empty()                       ? std::optional<Bound>()
                       : right.starts_with('@')            ? time_bound(right.substr(1), now)
                       : from && from->kind == Kind::kTime ? window_end(left, *from, right, now)
                                                           : parse(right);
    if ((!left.empty() && !from) || (!right.empty() && !until)) continue;
    out.from = from;
    out.until = until;
    if (colons(left) == colons(right)) return true;
    ++found;
  }
  if (found < 2) return found == 1;
  return fail(Errc::kUsage, fmt::format("{} is ambiguous", in_quotes(text)),
              {"put an @ before the end time too"});
}

Result<TimeRange> whole_day(std::string_view text, TimestampMs now, const Reporter& reporter) {
  // A local day may have 23 or 25 hours.
  constexpr std::int64_t kIntoNextDayMs = std::int64_t{36} * 3'600'000;
  TRY(check_local_zone());
  const auto from = parse_time(text, now);
  if (!from || (text != "today" && text != "yesterday" && (text.size() != 10 || text[4] != '-')))
    return fail(Errc::kUsage, fmt::format("{} is neither a range nor a day", in_quotes(text)),
                {"write START..END, as in 14:00..15:00 or 2h..1h, or a day, such as yesterday or "
                 "2026-01-31",
                 from && text.find('-', text.find(':')) == text.npos
                     ? fmt::format("from then on is '{}..'", text)
                     : ""});
  TRY_ASSIGN(const auto next, parse_time("today", TimestampMs(from->value() + kIntoNextDayMs)));
  warn_of_posix_offset(reporter);
  return TimeRange{*from, next};
}

/// 'yesterday 14:00..15:00' is one hour.
bool takes_date_of_start(std::string_view start, std::string_view end) {
  return end.find(':') <= 2 && time_spelling(start).is_civil;
}

/// Moves `time` by whole days, to the date that `start` has in the zone with that offset.
TimestampMs on_date_of(TimestampMs start, TimestampMs time, std::int64_t offset_ms) {
  const auto day = [&](TimestampMs of) {
    return (of.value() + offset_ms + units::kDayMs) / units::kDayMs;
  };
  return TimestampMs(time.value() + (day(start) - day(time)) * units::kDayMs);
}

void note_one_sided_zone(std::string_view start, std::string_view end, const TimeRange& range,
                         const Reporter& reporter) {
  const auto check = [&](std::string_view side, TimestampMs time, std::string_view other) {
    const auto offset = time_spelling(other).offset_ms;
    if (offset && time_spelling(side).is_local() && *offset != local_offset_ms(time))
      reporter.advice(
          fmt::format("--during: {} has a zone, but {} has none and is taken as local time, {}",
                      in_quotes(other), in_quotes(side), iso_text(time)),
          {"write the zone on both sides"});
  };
  check(start, range.from, end);
  check(end, range.before, start);
}

/// A side that is left out keeps the default of TimeRange.
Result<TimeRange> times_of_range(std::string_view text, TimestampMs now, const Reporter& reporter) {
  const std::size_t dots = text.find("..");
  if (dots == std::string_view::npos || text == "..")
    return whole_day(with_date_hyphens(text), now, reporter);
  const std::string start = with_date_hyphens(text.substr(0, dots));
  const std::string end = with_date_hyphens(text.substr(dots + 2));
  const auto read = [&](std::string_view side, TimestampMs today, TimestampMs& to) -> Result<void> {
    if (side.empty()) return {};
    TRY_ASSIGN(const Bound bound, parse_time_bound(side, today));
    report_time(reporter, bound);
    to = TimestampMs(bound.value);
    return {};
  };
  TimeRange out;
  TRY(read(start, now, out.from));
  if (const auto after = !start.empty() && end.starts_with('+')
                             ? window_end(start, {Kind::kTime, out.from.value()}, end, now)
                             : std::nullopt) {
    out.before = TimestampMs(after->value);
  } else if (takes_date_of_start(start, end)) {
    TRY(read(end, out.from, out.before));
    if (const auto offset = time_spelling(end).offset_ms)
      out.before = on_date_of(out.from, out.before, *offset);
  } else {
    TRY(read(end, now, out.before));
  }
  note_one_sided_zone(start, end, out, reporter);
  if (out.from < out.before) return out;
  return fail(
      Errc::kUsage,
      fmt::format("{} is empty, because it means {}", in_quotes(text), time_range_text(out)),
      {"the earlier time comes first, and the end is not included",
       "an end such as +20m counts from the start, also past midnight"});
}

}  // namespace

Result<TimeBounds> parse_time_range(std::string_view text, TimestampMs now,
                                    const Reporter& reporter) {
  TRY_ASSIGN(const TimeRange range, times_of_range(text, now, reporter));
  const auto later = times_of_range(text, a_week_after(now), {});
  const auto bound = [&](TimestampMs TimeRange::* side) {
    const TimestampMs time = range.*side;
    return Bound{
        .kind = Kind::kTime, .value = time.value(), .moves = !later || *later.*side != time};
  };
  TimeBounds out;
  if (!text.starts_with("..")) out.from = bound(&TimeRange::from);
  if (!text.ends_with("..")) out.until = bound(&TimeRange::before);
  return out;
}

std::string time_range_text(const TimeRange& range) {
  return fmt::format("{}..{}", iso_text(range.from), iso_text(range.before));
}

Result<OffsetSpec> parse_offset_spec(std::string_view text, TimestampMs now) {
  OffsetSpec out;
  std::string_view spec = text;
  if (const std::size_t equals = spec.find('='); equals != std::string_view::npos) {
    const auto p = number(spec.substr(0, equals));
    if (p && *p <= INT32_MAX) {
      out.partition = PartitionId(static_cast<std::int32_t>(*p));
      spec = spec.substr(equals + 1);
    }
  }
  if (spec == "stored") {
    out.stored = true;
    return out;
  }
  bool fits = false;
  if (spec.starts_with("s@") || spec.starts_with("e@")) {
    if (const auto ms = number(spec.substr(2))) {
      const bool seconds = *ms >= kPlausibleMsMin / 1000 && *ms < kPlausibleMsMin;
      (spec.front() == 's' ? out.from : out.until) = epoch_bound(
          spec, *ms, seconds || *ms > kPlausibleMsMax, "s@ and e@ take milliseconds (13 digits)");
      return out;
    }
  } else if (spec.starts_with('@')) {
    const auto parse = [&](std::string_view t) { return time_bound(t, now); };
    TRY_ASSIGN(fits, split_range(spec.substr(1), parse, now, out));
  } else {
    TRY_ASSIGN(fits, split_range(spec, offset_bound, now, out));
  }
  if (fits) {
    for (const auto& bound : {out.from, out.until})
      if (bound) TRY(in_known_zone(*bound));
    return out;
  }
  return fail(Errc::kUsage, fmt::format("{} is not an offset", in_quotes(text)),
              {"use start, end, N, -N, +N, N:M, :N, @TIME, @TIME:TIME, s@MS, e@MS, or P= in front "
               "of one of these"});
}

Result<Bound> parse_bound(std::string_view text, TimestampMs now) {
  if (text.starts_with('@')) {
    if (const auto time = time_bound(text.substr(1), now)) return in_known_zone(*time);
  } else if (const auto offset = offset_bound(text)) {
    return *offset;
  } else if (const auto time = read_time_bound(text, now)) {
    return in_known_zone(*time);
  }
  return fail(Errc::kUsage, fmt::format("{} is neither an offset nor a time", in_quotes(text)),
              {"write a time as 2026-01-31, 2026-01-31T14:00, 14:00, 'yesterday 14:00', @EPOCH, or "
               "6h for that long ago"});
}

Result<Bound> parse_time_bound(std::string_view text, TimestampMs now) {
  TRY_ASSIGN(Bound bound, read_time_bound(text, now));
  return in_known_zone(std::move(bound));
}

std::string instant_text(std::int64_t ms, bool local) {
  const TimestampMs time(ms);
  return fmt::format("{}.{:03} {}", (local ? local_time_text : utc_time_text)("{:%F %T}", time),
                     ms % 1000, local ? local_time_text("{:%z %Z}", time) : "UTC");
}

void report_time(const Reporter& reporter, const std::optional<Bound>& bound,
                 std::string_view label) {
  if (!bound || bound->kind != Kind::kTime) return;
  if (bound->is_local) warn_of_posix_offset(reporter);
  if (!bound->warning.empty()) reporter.advice(bound->warning, {bound->remedy});
  if (label.empty()) return;
  const std::string local = instant_text(bound->value, true);
  const bool is_utc = local.find(" +0000 ") != std::string::npos;
  reporter.routine(fmt::format("{} is {}{}", label, instant_text(bound->value),
                               is_utc ? "" : " (local time " + local + ")"));
}

std::string time_hint(std::int64_t offset) {
  const std::size_t digits = std::to_string(offset).size();
  return digits == 10 || digits == 13 ? fmt::format(" (for a time write @{})", offset)
                                      : std::string();
}

}  // namespace spool
