#include "engine/stages/totals/time_extremes.h"

#include <iterator>

#include <fmt/format.h>

#include "base/text_file.h"
#include "base/units.h"

namespace spool {

std::optional<std::int64_t> TimeExtremes::instant_of(std::string_view text,
                                                     CivilTimeParser& parser) {
  if (text.size() > kTextBytesMax) return std::nullopt;
  if (const auto time = parser.parse(text)) return time->value();
  // The parser begins in 1970, and the calendar repeats itself after 2,000 years.
  constexpr int kCycleYears = 2000;
  constexpr std::int64_t kCycleMs = 730'485 * units::kDayMs;
  int year = 0;
  if (text.size() < 4 || !number(text.substr(0, 4), year) || year < 0) return std::nullopt;
  const auto later = parser.parse(fmt::format("{}{}", year + kCycleYears, text.substr(4)));
  return later.transform([](TimestampMs time) { return time.value() - kCycleMs; });
}

void TimeExtremes::add(std::int64_t instant, std::string_view text) {
  // The text orders the times of one millisecond, so the order of the records does not matter.
  const auto rank = [](const Time& time) { return std::pair(+time.instant, time.text()); };
  Time time{instant, static_cast<std::uint8_t>(text.size())};
  text.copy(time.bytes.data(), kTextBytesMax);
  if (empty() || rank(last_) < rank(time)) last_ = time;
  if (empty() || rank(time) < rank(first_)) first_ = time;
}

void TimeExtremes::save(std::string& out) const {
  for (const Time& time : {first_, last_})
    fmt::format_to(std::back_inserter(out), "@{} {}", +time.instant, time.text());
}

bool TimeExtremes::load(std::string_view text) {
  for (text.remove_prefix(1); !text.empty();) {
    std::string_view time = take_field(text, '@');
    std::int64_t instant = 0;
    if (!number(take_field(time), instant) || time.empty() || time.size() > kTextBytesMax)
      return false;
    add(instant, time);
  }
  return !empty();
}

}  // namespace spool
