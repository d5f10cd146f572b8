#include "format/time_format.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>

#include <fmt/format.h>

#include "format/escapes.h"

namespace spool {
namespace {

constexpr std::int64_t kMsPerDay = 86'400'000;
constexpr auto kMonths =
    std::to_array<std::string_view>({"january", "february", "march", "april", "may", "june", "july",
                                     "august", "september", "october", "november", "december"});

bool is_letter(char c) {
  return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

/// The parts of a time as they are written, and the text after them. A step that fails leaves it
/// in any state, so optional parts go through maybe().
struct Match {
  std::string_view rest;
  int year = -1;
  int month = 0;
  int day = 0;
  int hour = 0;
  int minute = 0;
  int second = -1;
  int ms = 0;
  std::optional<bool> afternoon = {};
  std::optional<int> zone_minutes = {};  ///< east of UTC
  std::optional<std::int64_t> epoch_ms = {};

  [[nodiscard]] char at(std::size_t i) const { return i < rest.size() ? rest[i] : '\0'; }
  [[nodiscard]] bool at_word_end() const { return !is_digit(at(0)) && !is_letter(at(0)); }
  [[nodiscard]] std::size_t digits(std::size_t from) const {
    std::size_t n = 0;
    while (is_digit(at(from + n)))
      ++n;
    return n;
  }
  bool pass(std::size_t bytes) {
    rest.remove_prefix(bytes);
    return true;
  }
  bool maybe(const auto& step) {
    if (Match further = *this; step(further)) *this = further;
    return true;
  }
  bool word(std::string_view text) { return rest.starts_with(text) && pass(text.size()); }
  bool one_of(std::string_view chars) { return std::ranges::count(chars, at(0)) > 0 && pass(1); }
  bool blanks() { return at(0) == ' ' && pass(std::min(rest.find_first_not_of(' '), rest.size())); }
  template <class Int>
  bool number(Int& out, std::size_t least, std::size_t most) {
    std::size_t n = 0;
    for (out = 0; n < most && is_digit(at(n)); ++n)
      out = out * 10 + (rest[n] - '0');
    return n >= least && pass(n);
  }
  /// How many letters of a lower-case word follow, in any case.
  [[nodiscard]] std::size_t letters_of(std::string_view name) const {
    std::size_t n = 0;
    while (n < name.size() && (at(n) | 0x20) == name[n])
      ++n;
    return n;
  }

  bool month_name() {
    for (month = 1; const std::string_view name : kMonths) {
      if (const std::size_t n = letters_of(name); n >= 3) return pass(n);
      ++month;
    }
    return false;
  }
  bool half_of_day() {
    afternoon = letters_of("pm") == 2;
    return (*afternoon || letters_of("am") == 2) && pass(2) && !is_letter(at(0));
  }
  /// Optional. After a comma, other counts of digits are more likely the next column.
  bool fraction() {
    const std::size_t n = digits(1);
    if (n == 0 || (at(0) != '.' && (at(0) != ',' || n % 3 != 0))) return true;
    for (std::size_t i = 1; i <= 3; ++i)
      ms = ms * 10 + (i <= n ? rest[i] - '0' : 0);
    return pass(n + 1);
  }
  /// Seconds, milliseconds, microseconds or nanoseconds, by the count of digits.
  bool epoch() {
    const std::size_t n = digits(0);
    if (n == 13 || n == 16 || n == 19) return number(epoch_ms.emplace(), 13, 13) && pass(n - 13);
    std::int64_t seconds = 0;
    if (n > 10 || !number(seconds, 9, 10) || !fraction()) return false;
    epoch_ms = seconds * 1000 + ms;
    return true;
  }
  /// Only offsets that exist, so that most other signed numbers are none.
  bool zone() {
    const bool named = word("UTC") || word("GMT");
    zone_minutes = 0;
    const int sign = at(0) == '-' ? -1 : 1;
    if (!is_digit(at(1)) || !one_of("+-")) return (named || word("Z")) && at_word_end();
    int hours = 0;
    int minutes = 0;
    if (!number(hours, named ? 1 : 2, 2)) return false;
    if (is_digit(at(1))) word(":");
    if (is_digit(at(0)) && !number(minutes, 2, 2)) return false;
    zone_minutes = sign * (hours * 60 + minutes);
    return hours <= 14 && minutes < 60 && minutes % 15 == 0 && at_word_end() &&
           !(at(0) == '.' && is_digit(at(1)));
  }
  bool optional_zone() {
    return maybe([](Match& m) { return (!m.word(" ") || m.at(0) != 'Z') && m.zone(); });
  }

  /// What may follow the minutes.
  bool clock_end() {
    if (second < 0 && digits(1) == 2 && word(":") && number(second, 2, 2)) fraction();
    if ((at(2) | 0x20) == 'm' && at(3) != ':' && hour >= 1 && hour <= 12)
      maybe([](Match& m) { return m.word(" ") && m.half_of_day() && m.at_word_end(); });
    return !is_digit(at(0)) && optional_zone();
  }

  // The shapes of `auto`.
  bool clock() { return number(hour, 1, 2) && word(":") && number(minute, 2, 2) && clock_end(); }
  bool year_first() {
    return number(year, 4, 4) && one_of("-/.") && (number(month, 1, 2) || month_name()) &&
           one_of("-/.") && number(day, 1, 2) && (word(" - ") || blanks() || one_of("Tt_-:,\t")) &&
           clock();
  }
  bool day_first() {
    return number(day, 1, 2) && one_of("/- ") && month_name() && one_of("/- ") &&
           number(year, 4, 4) && (blanks() || one_of(":T")) && clock();
  }
  /// date(1) writes the name of the zone before the year.
  bool late_year() {
    if (!word(" ")) return false;
    const std::size_t name = rest.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (name >= 3 && name <= 5 && at(name) == ' ') pass(name + 1);
    // Syslog has a host there, which may be an IPv6 address.
    return number(year, 4, 4) && year >= 1970 && year < 2100 && at_word_end() &&
           (at(0) == ' ' || at(0) == ']' || (!is_digit(at(1)) && !is_letter(at(1)))) &&
           optional_zone();
  }
  bool month_first() {
    return at(3) == ' ' && month_name() && blanks() && number(day, 1, 2) && blanks() && clock() &&
           maybe([](Match& m) { return m.late_year(); });
  }
  bool any_shape() {
    const std::size_t n = digits(0);
    return n == 0 ? month_first() : n == 4 ? year_first() : day_first();
  }

  /// `next` follows the directive in the pattern.
  bool directive(char letter, std::string_view next) {
    switch (letter) {
      case 'Y':
        return number(year, 4, 4);
      case 'y':
        if (!number(year, 2, 2)) return false;
        year += year < 69 ? 2000 : 1900;
        return true;
      case 'm':
        return number(month, 1, 2);
      case 'b':
        return month_name();
      case 'd':
        return number(day, 1, 2);
      case 'H':
      case 'I':
        return number(hour, 1, 2);
      case 'p':
        return half_of_day();
      case 'M':
        return number(minute, 2, 2);
      case 'S':
        return number(second, 2, 2) && (next.starts_with(at(0)) || fraction());
      case 'z':
        return zone();
      case 's':
        return epoch();
      default:
        return word("%");
    }
  }
  bool follows(std::string_view pattern) {
    char last = '\0';  // the directive, if the pattern ends with one
    for (std::size_t i = 0; i < pattern.size(); ++i) {
      last = pattern[i] == '%' ? pattern[++i] : '\0';
      if (last != '\0'        ? !directive(last, pattern.substr(i + 1))
          : pattern[i] == ' ' ? !blanks()
                              : !word(pattern.substr(i, 1)))
        return false;
    }
    // A format may spell out the zone, as in %FT%TZ.
    if (pattern.ends_with('Z') || pattern.ends_with("UTC") || pattern.ends_with("GMT"))
      zone_minutes = zone_minutes.value_or(0);
    if (last == '\0') return true;
    return !is_digit(at(0)) &&
           (zone_minutes || pattern.find("%M") == std::string_view::npos || clock_end());
  }
};

std::optional<TimestampMs> time_in_year(const Match& m, int year, CivilTimeParser& zone) {
  const auto date = std::chrono::year(year) / m.month / m.day;
  if (!date.ok() || m.hour > (m.afternoon ? 12 : 23) || m.minute > 59 || m.second > 60)
    return std::nullopt;
  const int hour = m.afternoon ? m.hour % 12 + (*m.afternoon ? 12 : 0) : m.hour;
  const std::int64_t day = std::chrono::sys_days(date).time_since_epoch().count();
  const int of_day = ((hour * 60 + m.minute) * 60 + std::clamp(m.second, 0, 59)) * 1000 + m.ms;
  if (!m.zone_minutes) return zone.local(day, of_day);
  const std::int64_t ms = day * kMsPerDay + of_day - *m.zone_minutes * std::int64_t{60'000};
  return ms >= 0 ? std::optional(TimestampMs(ms)) : std::nullopt;
}

std::optional<TimestampMs> time_of(const Match& m, TimestampMs written, CivilTimeParser& zone) {
  if (m.epoch_ms) return TimestampMs(*m.epoch_ms);
  if (m.year >= 0) return time_in_year(m, m.year, zone);
  const TimestampMs latest(written.value() + 2 * kMsPerDay);
  // A zone may be a day ahead of UTC, and leap years may be eight years apart.
  const std::chrono::sys_days day(std::chrono::days(latest.value() / kMsPerDay + 1));
  const int last = static_cast<int>(std::chrono::year_month_day(day).year());
  for (int year = last; year >= last - 8; --year)
    if (const auto time = time_in_year(m, year, zone); time && *time <= latest) return time;
  return std::nullopt;
}

/// Such names are ambiguous, so they are only compared with those of the local zone.
std::string_view foreign_zone_in(std::string_view after_time) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"AEDT", "AEST", "BST", "CDT", "CEST", "CET", "CST",  "EDT",  "EEST", "EET", "EST", "HKT",
       "IST",  "JST",  "KST", "MDT", "MSK",  "MST", "NZDT", "NZST", "PDT",  "PST", "SAST"});
  if (!after_time.starts_with(' ')) return {};
  const std::string_view name(after_time.begin() + 1,
                              std::ranges::find_if_not(after_time.substr(1), is_letter));
  return std::ranges::binary_search(kNames, name) && name != ::tzname[0] && name != ::tzname[1]
             ? name
             : "";
}

}  // namespace

Result<TimeFormat> TimeFormat::compile(std::string_view format) {
  TimeFormat out;
  if (format == "auto") return out;
  const auto refuse = [&](const std::string& why) {
    return fail(Errc::kUsage, fmt::format("--timestamp-format {} {}", in_quotes(format), why),
                {"use auto, or text with %Y %y %m %b %d %H %I %p %M %S %z %s %F %T",
                 "%S includes a fraction, and text before and after the time may be left out"});
  };
  std::string letters;
  for (std::size_t i = 0; i < format.size(); ++i) {
    if (format[i] != '%') {
      if (format[i] != ' ' || !out.pattern_.ends_with(' ')) out.pattern_ += format[i];
      continue;
    }
    const std::string_view given = format.substr(i++, 2);
    if (given.find_first_of("YymbdHIpMSzsFT%", 1) == std::string_view::npos)
      return refuse("has the unknown directive " + in_quotes(given));
    const std::string_view spelled = given == "%F"   ? "%Y-%m-%d"
                                     : given == "%T" ? "%H:%M:%S"
                                                     : given;
    out.pattern_ += spelled;
    for (std::size_t at = 1; at < spelled.size() && spelled != "%%"; at += 3) {
      if (letters.find(spelled[at]) != std::string::npos)
        return refuse(fmt::format("has %{} twice", spelled[at]));
      letters += spelled[at];
    }
  }
  const auto has = [&](const char* any) { return letters.find_first_of(any) != std::string::npos; };
  if (has("s") && letters != "s") return refuse("has other directives beside %s, the Unix time");
  if (!has("s") && (!has("mb") || !has("d"))) return refuse("needs a month and a day, or %s");
  if (has("I") && !has("p")) return refuse("needs %p, because %I counts only 12 hours");
  return out;
}

Result<std::optional<TimestampMs>> TimeFormat::find(std::string_view text, TimestampMs written) {
  const bool automatic = is_auto();
  char before = '\0';
  for (std::size_t i = 0; i < std::min(text.size(), kSearchedBytes); before = text[i++]) {
    // A time begins neither within a number nor, for `auto`, within a word.
    if (is_digit(text[i]) ? is_digit(before)
                          : automatic && (is_letter(before) || !is_letter(text[i])))
      continue;
    Match match{text.substr(i)};
    if (automatic ? !match.any_shape() : !match.follows(pattern_)) continue;
    const auto time = time_of(match, written, zone_);
    if (time && !match.zone_minutes && !match.epoch_ms && foreign_zone_.empty())
      foreign_zone_ = foreign_zone_in(match.rest);
    if (time) return time;
    return fail(Errc::kInvalid,
                fmt::format("--timestamp-format: {} is not a possible time from 1970 on",
                            in_quotes(text.substr(i, text.size() - i - match.rest.size()))));
  }
  return std::nullopt;
}

}  // namespace spool
