#include "engine/shaping/field_time.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "base/text_file.h"
#include "format/escapes.h"

namespace spool {
namespace {

/// Parses ISO 8601, or seconds, milliseconds, microseconds or nanoseconds since 1970, but never a
/// relative time. `number` says that the text is a JSON number, and not the contents of a string.
std::optional<TimestampMs> parse_field_time(std::string text, bool number, CivilTimeParser& civil) {
  if (number && text.find_first_of("eE") != std::string::npos)
    text = fmt::format("{:.6Lf}", std::strtold(text.c_str(), nullptr));
  const auto digits_end = [&](std::size_t from) {
    return std::min(text.find_first_not_of("0123456789", from), text.size());
  };
  const std::size_t digits = digits_end(0);
  // As seconds, a number such as 20260131 would be in August 1970.
  const bool may_be_date = digits == 8 && text.size() == 8 && text >= "1970" && text < "2100";
  if (number && may_be_date)
    if (const auto date = parse_field_time(text, false, civil)) return date;
  // A shorter string of digits is more likely a year or a date than a time before March 1973.
  if (!number && digits <= 8) {
    if (digits == 8) {  // This is ISO's basic format, 20260131T120000Z.
      const std::size_t clock_end = digits_end(9);
      if (clock_end == 15) text.insert(13, 1, ':');
      if (clock_end >= 13) text.insert(11, 1, ':');
      text.insert(6, 1, '-').insert(4, 1, '-');
    }
    return civil.parse(text);
  }
  const bool fraction = text[digits] == '.' && digits_end(digits + 1) == text.size();
  // 14 and 17 digits are more likely a date and time, 20260131120000, than a time before 1973.
  const bool has_epoch_length = digits <= 19 && digits != 14 && digits != 17;
  const bool has_other_text = digits < text.size() && !fraction;
  if (!has_epoch_length || has_other_text) return std::nullopt;
  if (digits > 10) {
    text.resize(digits - (digits > 16 ? 6 : digits > 13 ? 3 : 0));
    return TimestampMs(std::strtoll(text.c_str(), nullptr, 10));
  }
  const auto time = parse_time(text, TimestampMs(0));
  return time ? std::optional(*time) : std::nullopt;
}

/// Returns a warning if `text` was read as an epoch time so early that it probably is none.
std::string field_time_warning(std::string_view text, TimestampMs time) {
  constexpr std::int64_t kYear1980 = 315'532'800'000;
  if (time.value() >= kYear1980 || text.find_first_not_of("0123456789.eE+") != text.npos ||
      (text.size() == 8 && text.starts_with("197")))
    return {};
  return fmt::format(
      "--timestamp-from reads {} as an epoch time before 1980, so retention may "
      "delete the record at once",
      text);
}

}  // namespace

Result<TimestampMs> FieldTimes::read(const JsonQuery& query, const JsonInput& input,
                                     const Reporter& reporter,
                                     const std::function<std::string()>& place) {
  TRY_ASSIGN(const bool number, query.extract(input, text_));
  // Seconds or milliseconds from 2001 on can be nothing else, and need no warning.
  if (std::int64_t n = 0;
      (text_.size() == 10 || text_.size() == 13) && text_[0] > '0' && spool::number(text_, n))
    return TimestampMs(text_.size() == 10 ? n * 1000 : n);
  const auto civil = civil_.parse(text_);
  const auto time = civil ? civil : parse_field_time(text_, number, civil_);
  if (!time)
    return fail(Errc::kInvalid,
                fmt::format("--timestamp-from: {} is not a time from 1970 on", in_quotes(text_)),
                {"use ISO 8601, or epoch seconds, milliseconds, microseconds or nanoseconds"});
  if (civil || warned_) return *time;
  const std::string warning = field_time_warning(text_, *time);
  warned_ = !warning.empty();
  if (warned_)
    reporter.warning(fmt::format("{}: {}", place(), warning), {"write a date as 2026-01-31T12:00"});
  return *time;
}

}  // namespace spool
