#include "engine/databases/sql_time.h"

#include <algorithm>
#include <array>
#include <ctime>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "base/text_file.h"
#include "engine/databases/database.h"
#include "engine/databases/sql_number.h"
#include "format/json_record.h"
#include "format/local_zone.h"
#include "format/values.h"

namespace spool {
namespace {

constexpr std::size_t kEpochSecondsDigits = 10;
constexpr std::size_t kEpochNanosDigits = 19;
constexpr const char* kDecimalDigits = "0123456789";

/// Returns a time in UTC as SQL text. `fraction` has the digits below a second. The year is padded
/// to four digits, which strftime(3) does not do.
std::string utc_text(std::time_t seconds, std::string_view fraction) {
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}{}{}+00", utc.tm_year + 1900,
                     utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
                     fraction.empty() ? "" : ".", fraction);
}

/// Returns whether the digits are a time on 9999-12-31, the usual "for ever", in any unit. By their
/// count alone, they would be a time in 1978.
bool is_on_last_day(std::string_view whole) {
  constexpr std::string_view kFirst = "253402214400";
  constexpr std::string_view kLast = "253402300799";
  const std::string_view seconds = whole.substr(0, kFirst.size());
  return whole.size() >= kFirst.size() && whole.size() <= kFirst.size() + 9 &&
         whole.size() % 3 == 0 && seconds >= kFirst && seconds <= kLast;
}

/// Returns whether the digits before a point can be nothing but an epoch time.
bool is_surely_epoch(std::string_view whole) {
  return (whole.size() >= kEpochSecondsDigits && whole.size() <= kEpochNanosDigits &&
          whole.size() % 3 == 1) ||
         is_on_last_day(whole);
}

/// Reads seconds, milliseconds, microseconds or nanoseconds since 1970. As for --timestamp-from,
/// the count of digits tells them apart.
std::string epoch_as_utc(const PlainDecimal& n) {
  const std::size_t size = n.whole.size();
  const bool is_last = is_on_last_day(n.whole);
  const std::size_t below_second =
      is_last ? size - 12 : (std::max(size, kEpochSecondsDigits) - kEpochSecondsDigits + 2) / 3 * 3;
  std::int64_t seconds = 0;
  (void)number(n.whole.substr(0, size - below_second), seconds);
  const std::string fraction = n.whole.substr(size - below_second) + n.fraction;
  // The server rounds to microseconds, which could end the last day.
  return utc_text(seconds, is_last ? fraction.substr(0, 6) : fraction);
}

/// What a time has besides its digits.
struct TimeWords {
  bool names_month = false;
  bool names_utc = false;
  bool has_other_zone = false;  ///< It has an offset, or a word that may name a zone.
};

TimeWords time_words_of(std::string_view text) {
  constexpr auto kMonths = std::to_array<std::string_view>(
      {"january", "february", "march", "april", "may", "june", "july", "august", "september",
       "october", "november", "december"});
  constexpr auto kDays = std::to_array<std::string_view>(
      {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"});
  constexpr auto kFillers =
      std::to_array<std::string_view>({"t", "am", "pm", "ad", "bc", "at", "on"});
  constexpr auto kUtc = std::to_array<std::string_view>({"z", "ut", "utc", "gmt", "zulu"});
  TimeWords out;
  for (auto at = text.begin(); (at = std::find_if(at, text.end(), is_letter)) != text.end();) {
    const auto end = std::find_if_not(at, text.end(), is_letter);
    const std::string word = folded_name({std::exchange(at, end), end});
    const auto is_short_for = [&](std::string_view name) {
      return word.size() >= 3 && name.starts_with(word);
    };
    if (std::ranges::any_of(kMonths, is_short_for)) {
      out.names_month = true;
    } else if (std::ranges::contains(kUtc, word)) {
      out.names_utc = true;
    } else if (!std::ranges::contains(kFillers, word) &&
               std::ranges::none_of(kDays, is_short_for)) {
      out.has_other_zone = true;
    }
  }
  // A date has two hyphens or none, and any other is a sign.
  const auto hyphens = std::ranges::count(text, '-');
  if (text.contains('+') || (hyphens != 0 && hyphens != 2) ||
      text.find('-', text.find(':')) != text.npos)
    out.has_other_zone = true;
  return out;
}

/// The server would read 03.02.2026 as March 2, or by a setting of its own.
Unexpected ambiguous_date(const SqlColumn& column, std::string_view text) {
  const std::size_t mark = text.find_first_of("./-");
  const std::string_view separator = mark == text.npos ? "" : text.substr(mark, 1);
  const auto colons = std::ranges::count(text, ':');
  std::string path = ".";
  append_json_bytes(column.name, path);
  const std::string program =
      fmt::format(R"jq({0} |= (strptime("%d{1}%m{1}{2}{3}") | strftime("%F %T")))jq", path,
                  separator, std::min(text.find(' '), text.size()) > 8 ? "%Y" : "%y",
                  colons == 0   ? ""
                  : colons == 1 ? " %H:%M"
                                : " %H:%M:%S");
  return column_misfit(
      column, "is no date that begins with a four-digit year",
      {"give its format; if the day comes first, add --jq " + shell_word(program)});
}

/// Rewrites a time with an offset as UTC. PostgreSQL would drop the offset, or the name of a zone,
/// for a column without a zone.
Result<void> convert_to_utc(const SqlColumn& column, std::string& text) {
  const std::size_t colon = text.find(':');
  const std::size_t sign = std::min(text.find_first_of("+-", colon), text.size());
  std::string_view clock = std::string_view(text).substr(0, sign);
  clock = clock.substr(0, clock.find_last_not_of(' ') + 1);
  std::string_view fraction = clock.substr(std::min(clock.find('.', colon), clock.size()));
  std::string whole(clock.substr(0, clock.size() - fraction.size()));
  if (!fraction.empty()) fraction.remove_prefix(1);
  if (std::ranges::count(whole, ':') == 1) whole += ":00";
  if (const std::size_t t = whole.find_first_of("Tt"); t != whole.npos) whole[t] = ' ';
  whole += text.substr(sign);
  std::tm parts{};
  const char* const end = ::strptime(whole.c_str(), "%Y-%m-%d %H:%M:%S%z", &parts);
  const long offset = parts.tm_gmtoff;
  const int day = parts.tm_mday;
  const std::time_t local = ::timegm(&parts);  // It moves February 30 into March.
  if (end == nullptr || *end != '\0' || parts.tm_mday != day ||
      !std::ranges::all_of(fraction, is_digit))
    return column_misfit(
        column, "has an offset or another word, but is no time such as 2026-01-31T12:00:00+01:00",
        {"a column of the type timestamptz also takes the names of zones"});
  text = utc_text(local - offset, fraction);
  return {};
}

/// Gives a time without a zone that of TZ, in place of the server's.
Result<void> add_local_zone(std::string& text) {
  static const Result<void> has_zone = check_local_zone();
  if (!has_zone) return has_zone;
  thread_local CivilTimeParser parser;
  if (const auto time = parser.parse(text)) {
    const std::size_t point = text.find_first_of(".,");
    text = utc_text(time->value() / 1000, point == text.npos ? "" : text.substr(point + 1));
    return {};
  }
  // The server would take a name such as CET for a fixed offset.
  static const std::string name = local_zone_name();
  if (name == "UTC" || (name.contains('/') && leading_zone_name(name) == name))
    (text += ' ') += name;
  return {};
}

}  // namespace

Result<void> convert_time_number(const SqlColumn& column, std::string& text) {
  const auto n = plain_decimal(text);
  const bool is_positive = n && !n->is_negative;
  if (!is_positive || !is_surely_epoch(n->whole)) {
    if (column.type == SqlColumn::Type::kDate) return convert_time_string(column, text);
    // These are more likely 20260131 and 20260131120000 than times before 1973. The unit of a
    // negative number cannot be told.
    const std::size_t size = n ? n->whole.size() : 0;
    if (!is_positive || size > kEpochNanosDigits || size == 8 || size == 14 || size == 17)
      return column_misfit(column, "is no epoch time from 1970 on",
                           {R"(write it as a string, such as "2026-01-31T12:00:00Z")"});
  }
  text = epoch_as_utc(*n);
  return {};
}

Result<void> convert_time_string(const SqlColumn& column, std::string& text) {
  using enum SqlColumn::Type;
  // Most times are like 2026-01-31T12:00:00Z.
  if (text.size() >= 10 && text[4] == '-' && std::all_of(&text[0], &text[4], is_digit) &&
      (column.type == kDate || (text.back() == 'Z' && is_digit(text[text.size() - 2]))))
    return {};
  const std::size_t first = text.find_first_of(kDecimalDigits);
  if (first == text.npos) return {};  // It is a word such as infinity.
  text.erase(text.find_last_not_of(" \t\r\n") + 1).erase(0, text.find_first_not_of(" \t\r\n"));
  std::string_view digits = std::string_view(text).substr(text.find_first_of(kDecimalDigits));
  digits = digits.substr(0, digits.find_first_not_of(kDecimalDigits));
  if (is_digit(text[0]) && is_surely_epoch(digits) && is_json_number_text(text))
    if (const auto n = plain_decimal(text); n && n->whole == digits) {
      text = epoch_as_utc(*n);
      return {};
    }
  const TimeWords words = time_words_of(text);
  // The server reads six digits as YYMMDD.
  if (!words.names_month && (digits.size() < 4 || digits.size() == 6))
    return ambiguous_date(column, text);
  if (column.type == kTimestamp && words.has_other_zone) return convert_to_utc(column, text);
  const bool is_local =
      column.type == kTimestampWithZone && !words.has_other_zone && !words.names_utc;
  return is_local ? add_local_zone(text) : Result<void>();
}

}  // namespace spool
