/// The JSON of floating-point numbers and times, for both ways of decoding.

#include <array>
#include <chrono>
#include <cmath>
#include <cstdlib>

#include <fmt/compile.h>

#include "format/schema/proto/mapping.h"

namespace spool::schema::proto {
namespace {

constexpr std::int64_t kNanosMax = 999'999'999;

void append_floating(auto number, std::string& out) {
  if (std::isnan(number)) {
    out += "\"NaN\"";
  } else if (std::isinf(number)) {
    out += number < 0 ? "\"-Infinity\"" : "\"Infinity\"";
  } else if (number == 0 && std::signbit(number)) {
    out += "-0.0";  // many parsers read -0 as the integer 0
  } else {
    std::array<char, 32> text{};
    out.append(text.data(), fmt::format_to(text.data(), FMT_COMPILE("{}"), number));
  }
}

/// Overwrites the zeros of `out` that end `from_end` bytes before its end.
void fill_digits(std::int64_t n, std::size_t from_end, std::string& out) {
  for (std::size_t at = out.size() - from_end; n > 0; n /= 10)
    out[--at] = static_cast<char>('0' + n % 10);
}

}  // namespace

void append_real(float number, std::string& out) {
  append_floating(number, out);
}

void append_real(double number, std::string& out) {
  append_floating(number, out);
}

bool append_time(bool is_duration, std::int64_t seconds, std::int64_t nanos, std::string& out) {
  const bool negative = seconds < 0 || nanos < 0;
  const bool valid = is_duration
                         ? seconds >= -kDurationMax && seconds <= kDurationMax &&
                               !(negative && (seconds > 0 || nanos > 0))
                         : seconds >= kTimestampMin && seconds <= kTimestampMax && nanos >= 0;
  if (!valid || std::abs(nanos) > kNanosMax) return false;
  if (is_duration) {
    out += fmt::format("\"{}{}", negative ? "-" : "", std::abs(seconds));
  } else {
    const std::chrono::sys_seconds instant{std::chrono::seconds(seconds)};
    const auto midnight = std::chrono::floor<std::chrono::days>(instant);
    const std::chrono::year_month_day day(midnight);
    const auto rest = (instant - midnight).count();
    out += "\"0000-00-00T00:00:00";
    fill_digits(int{day.year()}, 15, out);
    fill_digits(unsigned{day.month()}, 12, out);
    fill_digits(unsigned{day.day()}, 9, out);
    fill_digits(rest / 3600, 6, out);
    fill_digits(rest / 60 % 60, 3, out);
    fill_digits(rest % 60, 0, out);
  }
  if (nanos != 0) {
    fill_digits(std::abs(nanos), 0, out += ".000000000");
    while (out.ends_with("000"))
      out.resize(out.size() - 3);
  }
  out += is_duration ? "s\"" : "Z\"";
  return true;
}

}  // namespace spool::schema::proto
