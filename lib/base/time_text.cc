#include "base/time_text.h"

#include <chrono>
#include <ctime>

#include <fmt/chrono.h>

namespace spool {
namespace {

/// fmt gets the fields, because its versions disagree on the zone of a time point.
std::string fields_as_text(std::string_view pattern, TimestampMs time, decltype(::gmtime_r) split) {
  const std::time_t seconds =
      std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds(time.value())).count();
  std::tm fields{};
  split(&seconds, &fields);  // The year of any 64-bit count of milliseconds fits.
  return fmt::format(fmt::runtime(pattern), fields);
}

}  // namespace

std::string utc_time_text(std::string_view pattern, TimestampMs time) {
  return fields_as_text(pattern, time, ::gmtime_r);
}

std::string local_time_text(std::string_view pattern, TimestampMs time) {
  return fields_as_text(pattern, time, ::localtime_r);
}

}  // namespace spool
