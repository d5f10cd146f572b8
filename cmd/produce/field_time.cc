#include "produce/field_time.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "cli/values.h"

namespace spool {

std::optional<TimestampMs> parse_field_time(std::string text, bool number) {
  if (number && text.find_first_of("eE") != std::string::npos)
    text = fmt::format("{:.6Lf}", std::strtold(text.c_str(), nullptr));
  const auto digits_end = [&](std::size_t from) {
    return std::min(text.find_first_not_of("0123456789", from), text.size());
  };
  const std::size_t digits = digits_end(0);
  // A shorter string of digits is more likely a year or a date than a time before March 1973.
  if (number || digits > 8) {
    const bool fraction = text[digits] == '.' && digits_end(digits + 1) == text.size();
    if (digits > 13 || (digits < text.size() && !fraction)) return std::nullopt;
    if (digits > 10) return TimestampMs(std::strtoll(text.c_str(), nullptr, 10));
  } else if (digits == 8) {
    // The basic format, 20260131T120000Z.
    const std::size_t clock_end = digits_end(9);
    if (clock_end == 15) text.insert(13, 1, ':');
    if (clock_end >= 13) text.insert(11, 1, ':');
    text.insert(6, 1, '-').insert(4, 1, '-');
  } else if (digits != 4 || text[digits] != '-') {
    return std::nullopt;
  }
  const auto time = parse_time(text, TimestampMs(0));
  return time ? std::optional(*time) : std::nullopt;
}

}  // namespace spool
