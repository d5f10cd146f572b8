#include "format/values.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <limits>

#include <fmt/format.h>

#include "base/units.h"
#include "format/escapes.h"
#include "format/local_zone.h"

namespace spool {
namespace {

using units::all_digits;
using units::duration_ms;
using units::kDayMs;
using units::kHourMs;
using units::kSecondMs;
using units::scaled;
using units::TextScanner;
using units::to_int64;

constexpr std::size_t kSecondsDigitsMax = 10;
constexpr std::size_t kMillisDigits = 13;

struct CivilTime {
  std::chrono::year_month_day day;
  std::chrono::milliseconds of_day{0};
  std::optional<std::chrono::minutes> zone;  ///< east of UTC; nullopt = local
};

bool take_day(TextScanner& in, CivilTime& out) {
  const int year = in.take_number(4);
  if (year < 0 || !in.take('-')) return false;
  const int month = in.take_number(2);
  if (month < 0 || !in.take('-')) return false;
  const int day = in.take_number(2);
  if (day < 0) return false;
  out.day = std::chrono::year{year} / std::chrono::month{static_cast<unsigned>(month)} /
            std::chrono::day{static_cast<unsigned>(day)};
  return out.day.ok();
}

bool take_clock(TextScanner& in, CivilTime& out) {
  int hour = in.take_number(2);
  if (hour < 0) hour = in.take_number(1);
  if (hour < 0 || hour > 23 || !in.take(':')) return false;
  const int minute = in.take_number(2);
  if (minute < 0 || minute > 59) return false;
  int second = 0;
  std::int64_t fraction_ms = 0;
  if (in.take(':')) {
    second = in.take_number(2);
    if (second < 0 || second > 59) return false;
    if (in.take('.') || in.take(',')) {
      const std::string_view digits = in.take_digits();
      if (digits.empty()) return false;
      fraction_ms = scaled("0", digits, kSecondMs).value_or(0);
    }
  }
  out.of_day = std::chrono::hours{hour} + std::chrono::minutes{minute} +
               std::chrono::seconds{second} + std::chrono::milliseconds{fraction_ms};
  return true;
}

bool take_zone(TextScanner& in, CivilTime& out) {
  if (in.done()) return true;
  in.take(' ');
  const bool utc = in.take("UTC") || in.take("utc") || in.take("GMT");
  if (utc ? in.done() : in.take('Z') || in.take('z')) {
    out.zone = std::chrono::minutes{0};
    return true;
  }
  const bool west = in.peek() == '-';
  if (!in.take('+') && !in.take('-')) return false;
  const int hours = in.take_number(2);
  if (hours < 0 || hours > 23) return false;
  int minutes = 0;
  if (in.take(':') || !in.done()) {
    minutes = in.take_number(2);
    if (minutes < 0 || minutes > 59) return false;
  }
  const std::chrono::minutes east = std::chrono::hours{hours} + std::chrono::minutes{minutes};
  out.zone = west ? -east : east;
  // Go prints the zone's abbreviation after its offset.
  const std::string_view name = in.rest();
  if (name.size() > 3 && name[0] == ' ' &&
      std::ranges::all_of(name.substr(1), [](char c) { return c >= 'A' && c <= 'Z'; }))
    in.take(name);
  return true;
}

/// A whole civil time, or nullopt.
std::optional<CivilTime> civil_time(std::string_view text) {
  TextScanner in(text);
  CivilTime out;
  if (!take_day(in, out)) return std::nullopt;
  if (in.done()) return out;
  if (TextScanner zone = in; zone.peek() == ' ' && take_zone(zone, out) && zone.done()) return out;
  if (!in.take('T') && !in.take('t') && !in.take(' ')) return std::nullopt;
  if (!take_clock(in, out) || !take_zone(in, out) || !in.done()) return std::nullopt;
  return out;
}

/// By the rules of the local zone; nullopt where mktime(3) cannot tell.
std::optional<std::int64_t> local_ms(const CivilTime& t) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(t.of_day);
  std::tm tm{};
  tm.tm_year = static_cast<int>(t.day.year()) - 1900;
  tm.tm_mon = static_cast<int>(static_cast<unsigned>(t.day.month())) - 1;
  tm.tm_mday = static_cast<int>(static_cast<unsigned>(t.day.day()));
  tm.tm_hour = static_cast<int>(seconds.count() / 3600);
  tm.tm_min = static_cast<int>(seconds.count() / 60 % 60);
  tm.tm_sec = static_cast<int>(seconds.count() % 60);
  tm.tm_isdst = -1;
  tm.tm_wday = -1;  // mktime sets it, and only when it succeeds: -1 seconds is a valid time
  const std::time_t at = std::mktime(&tm);
  if (tm.tm_wday < 0) return std::nullopt;
  // Where the clocks repeat or skip this time, the answer depends on earlier calls. The offset
  // from before the change makes it the same each time.
  const auto offset_at = [](std::time_t when) {
    std::tm local{};
    return localtime_r(&when, &local) != nullptr ? local.tm_gmtoff : 0;
  };
  const std::time_t as_utc = (std::chrono::sys_days{t.day} + seconds).time_since_epoch().count();
  const std::int64_t before = offset_at(at - kDayMs / kSecondMs);
  const bool only_after = offset_at(as_utc - before) != before && at + offset_at(at) == as_utc;
  return (only_after ? at : as_utc - before) * kSecondMs + (t.of_day - seconds).count();
}

std::optional<std::int64_t> epoch_ms(const CivilTime& t) {
  if (!t.zone) return local_ms(t);
  const auto at = std::chrono::sys_days{t.day} + t.of_day - *t.zone;
  return std::chrono::duration_cast<std::chrono::milliseconds>(at.time_since_epoch()).count();
}

/// How much later the clocks show the same time again; 0 if they do not.
std::int64_t repeat_after_ms(std::int64_t ms) {
  const std::int64_t later = local_offset_ms(TimestampMs(ms + kDayMs));
  const std::int64_t back = local_offset_ms(TimestampMs(ms)) - later;
  return back > 0 && local_offset_ms(TimestampMs(ms + back)) == later ? back : 0;
}

/// The local zone's offset, if it is the same at noon of the day before and of the day after.
std::optional<std::int64_t> steady_offset_ms(std::chrono::sys_days day) {
  const auto at_noon = [](std::chrono::sys_days of) -> std::optional<std::int64_t> {
    const auto ms = local_ms({of, std::chrono::hours{12}, std::nullopt});
    if (!ms) return std::nullopt;
    return of.time_since_epoch().count() * kDayMs + 12 * kHourMs - *ms;
  };
  const auto before = at_noon(day - std::chrono::days{1});
  return before == at_noon(day + std::chrono::days{1}) ? before : std::nullopt;
}

/// The local day that is `days_back` before that of `now`.
std::optional<std::chrono::sys_days> local_day(TimestampMs now, int days_back) {
  const std::time_t seconds = static_cast<std::time_t>(now.value() / kSecondMs);
  std::tm tm{};
  if (localtime_r(&seconds, &tm) == nullptr) return std::nullopt;
  const std::chrono::year_month_day today =
      std::chrono::year{tm.tm_year + 1900} /
      std::chrono::month{static_cast<unsigned>(tm.tm_mon + 1)} /
      std::chrono::day{static_cast<unsigned>(tm.tm_mday)};
  return std::chrono::sys_days{today} - std::chrono::days{days_back};
}

/// `WORD`, which is midnight, or `WORD 14:00` for a time of that local day.
std::optional<CivilTime> time_of_day(std::string_view text, std::string_view word, int days_back,
                                     TimestampMs now) {
  if (!text.starts_with(word)) return std::nullopt;
  text.remove_prefix(word.size());
  if (!text.empty() && text.front() != ' ' && text.front() != 'T') return std::nullopt;
  const auto day = local_day(now, days_back);
  if (!day) return std::nullopt;
  CivilTime out;
  out.day = *day;
  if (text.empty()) return out;
  TextScanner in(text.substr(1));
  if (!take_clock(in, out) || !take_zone(in, out) || !in.done()) return std::nullopt;
  return out;
}

/// Any form with a day or a time of day. `14:00` is `today 14:00`.
std::optional<CivilTime> any_civil_time(std::string_view text, TimestampMs now) {
  if (const auto at = civil_time(text)) return at;
  if (const auto at = time_of_day(text, "today", 0, now)) return at;
  if (const auto at = time_of_day(text, "yesterday", 1, now)) return at;
  if (text.find(':') == std::string_view::npos) return std::nullopt;
  return time_of_day("today " + std::string(text), "today", 0, now);
}

std::optional<std::int64_t> time_ms(std::string_view text, TimestampMs now) {
  if (text.starts_with('@')) text.remove_prefix(1);
  if (text == "now") return now.value();
  if (const auto civil = any_civil_time(text, now)) return epoch_ms(*civil);
  if (all_digits(text)) {
    if (text.size() == kMillisDigits) return to_int64(text);
    if (text.size() <= kSecondsDigitsMax) return scaled(text, "", kSecondMs);
    return std::nullopt;
  }
  TextScanner in(text);
  const std::string_view whole = in.take_digits();
  // In a shorter number, a comma is more likely to separate thousands.
  const bool fraction = in.take('.') || (whole.size() == kSecondsDigitsMax && in.take(','));
  if (!whole.empty() && whole.size() <= kSecondsDigitsMax && fraction && all_digits(in.rest()))
    return scaled(whole, in.rest(), kSecondMs);
  if (text.ends_with(" ago")) {
    text.remove_suffix(4);
  } else if (text.starts_with('-')) {
    text.remove_prefix(1);
  }
  if (const std::optional<std::int64_t> back = duration_ms(text)) return now.value() - *back;
  return std::nullopt;
}

Result<> add_partitions(std::string_view item, std::string_view text,
                        std::vector<PartitionId>& out) {
  const std::size_t dash = item.find('-');
  const std::optional<std::int64_t> first = to_int64(item.substr(0, dash));
  const std::optional<std::int64_t> last =
      dash == std::string_view::npos ? first : to_int64(item.substr(dash + 1));
  if (!first || !last || *first > *last || *last > std::numeric_limits<std::int32_t>::max())
    return fail(Errc::kUsage,
                fmt::format("partitions {}: {} is neither a number nor a range", in_quotes(text),
                            in_quotes(item)),
                {"use lists like 0,2,4-7"});
  if (static_cast<std::size_t>(*last - *first) >= kPartitionListMax - out.size())
    return fail(Errc::kUsage,
                fmt::format("partitions {}: more than {}", in_quotes(text), kPartitionListMax));
  for (std::int64_t p = *first; p <= *last; ++p)
    out.emplace_back(static_cast<std::int32_t>(p));
  return {};
}

}  // namespace

Result<std::int64_t> parse_duration_ms(std::string_view text) {
  if (const std::optional<std::int64_t> ms = duration_ms(text)) return *ms;
  return fail(Errc::kUsage, fmt::format("{} is not a duration", in_quotes(text)),
              {"use 500ms, 30s, 5m, 6h, 7d, 2w, sums like 1h30m, and ISO 8601 without years and "
               "months like PT6H"});
}

Result<std::int64_t> parse_size_bytes(std::string_view text) {
  if (const auto bytes = units::size_bytes(text)) return *bytes;
  return fail(
      Errc::kUsage, fmt::format("{} is not a size", in_quotes(text)),
      {"use a whole number such as 4096, 64k or 1GiB (powers of 1024), or 1GB (powers of 1000)"});
}

Result<TimestampMs> parse_time(std::string_view text, TimestampMs now) {
  const std::optional<std::int64_t> ms = time_ms(text, now);
  if (ms && *ms >= 0) return TimestampMs(*ms);
  if (ms) return fail(Errc::kUsage, fmt::format("time {} is before 1970", in_quotes(text)));
  if (all_digits(text))
    return fail(Errc::kUsage, fmt::format("time {} has {} digits", in_quotes(text), text.size()),
                {"use up to 10 for seconds and 13 for milliseconds since 1970"});
  return fail(Errc::kUsage, fmt::format("{} is not a time", in_quotes(text)),
              {"use seconds or milliseconds since 1970, 2026-01-31, 2026-01-31T12:00[:00[.000]] "
               "with Z, UTC, +05:30 or nothing for local time, 14:00 for today, now, today, "
               "yesterday, 'yesterday 14:00', '1 hour ago' or 6h"});
}

TimeSpelling time_spelling(std::string_view text) {
  const auto civil = any_civil_time(text.substr(text.starts_with('@') ? 1 : 0), TimestampMs(0));
  if (!civil || !civil->zone) return {civil.has_value()};
  return {true, std::chrono::milliseconds(*civil->zone).count()};
}

std::optional<TimestampMs> CivilTimeParser::parse(std::string_view text) {
  const std::optional<CivilTime> civil = civil_time(text);
  if (!civil) return std::nullopt;
  if (!civil->zone)
    return local(std::chrono::sys_days{civil->day}.time_since_epoch().count(),
                 civil->of_day.count());
  const auto ms = epoch_ms(*civil);
  return ms && *ms >= 0 ? std::optional(TimestampMs(*ms)) : std::nullopt;
}

std::optional<TimestampMs> CivilTimeParser::local(std::int64_t day, std::int64_t ms_of_day) {
  constexpr std::size_t kDaysMax = 50'000;
  if (offsets_.size() >= kDaysMax) offsets_.clear();
  const std::chrono::sys_days midnight{std::chrono::days{day}};
  const auto [known, is_new] = offsets_.try_emplace(day);
  if (is_new) known->second = steady_offset_ms(midnight);
  const auto ms = known->second ? day * kDayMs + ms_of_day - *known->second
                                : local_ms({midnight, std::chrono::milliseconds{ms_of_day}, {}});
  repeat_ms_ = ms && !known->second ? repeat_after_ms(*ms) : 0;
  return ms && *ms >= 0 ? std::optional(TimestampMs(*ms)) : std::nullopt;
}

Result<std::string> parse_delimiter(std::string_view text) {
  return unescape(text);
}

Result<std::vector<PartitionId>> parse_partitions(std::string_view text) {
  std::vector<PartitionId> out;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t comma = std::min(text.find(',', at), text.size());
    TRY(add_partitions(text.substr(at, comma - at), text, out));
    at = comma + 1;
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

Result<HeaderArgument> parse_header(std::string_view text) {
  const std::size_t at = text.find_first_of("=:");
  HeaderArgument out;
  out.name = text.substr(0, at);
  if (at != std::string_view::npos) out.value = text.substr(at + 1);
  if (out.name.empty())
    return fail(Errc::kUsage, fmt::format("header {} has no name", in_quotes(text)),
                {"use NAME=VALUE, NAME:VALUE, NAME= for an empty and NAME for a null value"});
  return out;
}

Result<std::int64_t> read_number(std::string_view option, std::string_view text, std::int64_t min,
                                 std::int64_t max) {
  std::int64_t n = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), n);
  if (problem != std::errc() || end != text.data() + text.size() || n < min || n > max) {
    constexpr std::int64_t kAny = std::numeric_limits<std::int64_t>::max();
    const std::string range = max < kAny     ? fmt::format(" from {} to {}", min, max)
                              : min <= -kAny ? std::string()
                                             : fmt::format(" of at least {}", min);
    return fail(Errc::kUsage,
                fmt::format("--{} takes a number{}, not {}{}", option, range, in_quotes(text),
                            text.starts_with('=') ? kNoEqualSign : std::string_view()));
  }
  return n;
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    const std::size_t end = text.find(separator);
    out.push_back(text.substr(0, end));
    text = end == std::string_view::npos ? std::string_view() : text.substr(end + 1);
  }
  return out;
}

}  // namespace spool
