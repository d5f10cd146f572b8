#include "base/units.h"

#include <array>
#include <string>

namespace spool::units {
namespace {

constexpr std::size_t kFractionDigitsMax = 9;

struct Unit {
  std::string_view name;
  std::int64_t ms;
};

/// Takes `NUMBER UNIT` pairs from long to short units until the text ends or `stop` is next.
/// Returns the sum, or nullopt; at least one pair must be there.
template <std::size_t N>
std::optional<std::int64_t> take_units(TextScanner& in, const std::array<Unit, N>& units,
                                       char stop) {
  std::int64_t sum = 0;
  std::size_t next_unit = 0;
  do {
    const std::string_view whole = in.take_digits();
    std::string_view fraction;
    if (in.take('.')) {
      fraction = in.take_digits();
      if (fraction.empty()) return std::nullopt;
    }
    // The first match in order: `ms` stands in front of `m`, which is a prefix of it.
    std::size_t found = N;
    for (std::size_t i = 0; i < N && found == N; ++i)
      if (in.take(units[i].name)) found = i;
    if (found == N) return std::nullopt;
    const bool descends = next_unit == 0 || units[found].ms < units[next_unit - 1].ms;
    const std::optional<std::int64_t> ms = scaled(whole, fraction, units[found].ms);
    if (!descends || !ms || __builtin_add_overflow(sum, *ms, &sum)) return std::nullopt;
    next_unit = found + 1;
  } while (!in.done() && in.peek() != stop);
  return sum;
}

/// The part behind `P`: weeks and days, then `T` and hours, minutes, seconds.
std::optional<std::int64_t> iso_duration(std::string_view upper) {
  static constexpr std::array<Unit, 2> kDates{{{"W", kWeekMs}, {"D", kDayMs}}};
  static constexpr std::array<Unit, 3> kTimes{{{"H", kHourMs}, {"M", kMinuteMs}, {"S", kSecondMs}}};
  TextScanner in(upper);
  if (in.done()) return std::nullopt;
  std::int64_t sum = 0;
  if (in.peek() != 'T') {
    const std::optional<std::int64_t> dates = take_units(in, kDates, 'T');
    if (!dates) return std::nullopt;
    sum = *dates;
  }
  if (in.done()) return sum;
  if (!in.take('T')) return std::nullopt;
  const std::optional<std::int64_t> times = take_units(in, kTimes, '\0');
  if (!times || !in.done() || __builtin_add_overflow(sum, *times, &sum)) return std::nullopt;
  return sum;
}

/// Rewrites `1 hour 30 minutes` as `1h30m`. Returns any other text unchanged.
std::string abbreviate_units(std::string_view text) {
  static constexpr auto kWords = std::to_array<std::string_view>(
      {"millisecond", "second", "sec", "minute", "min", "hour", "hr", "day", "week"});
  std::string out;
  for (TextScanner in(text); !in.done();) {
    if (!out.empty()) in.take(' ');
    const std::string_view count = in.take("an ") || in.take("a ") ? "1" : in.take_digits();
    out += count;
    if (in.take('.')) out.append(".").append(in.take_digits());
    in.take(' ');
    const auto word =
        std::ranges::find_if(kWords, [&](auto w) { return in.rest().starts_with(w); });
    if (count.empty() || word == kWords.end()) return std::string(text);
    in.take(*word);
    in.take('s');
    out += *word == "millisecond" ? "ms" : word->substr(0, 1);
  }
  return out;
}

}  // namespace

std::optional<std::int64_t> to_int64(std::string_view digits) {
  if (!all_digits(digits)) return std::nullopt;
  std::int64_t n = 0;
  for (const char c : digits)
    if (__builtin_mul_overflow(n, 10, &n) || __builtin_add_overflow(n, c - '0', &n))
      return std::nullopt;
  return n;
}

std::optional<std::int64_t> scaled(std::string_view whole, std::string_view fraction,
                                   std::int64_t unit_ms) {
  const std::optional<std::int64_t> n = to_int64(whole);
  std::int64_t ms = 0;
  if (!n || __builtin_mul_overflow(*n, unit_ms, &ms)) return std::nullopt;
  // The longest unit times nine digits is 6e8 * 1e9: it fits.
  std::int64_t part = unit_ms;
  std::int64_t scale = 1;
  std::int64_t numerator = 0;
  for (const char c : fraction.substr(0, kFractionDigitsMax)) {
    numerator = numerator * 10 + (c - '0');
    scale *= 10;
  }
  part = part * numerator / scale;
  if (__builtin_add_overflow(ms, part, &ms)) return std::nullopt;
  return ms;
}

std::optional<std::int64_t> duration_ms(std::string_view text) {
  static constexpr std::array<Unit, 6> kUnits{{{"ms", 1},
                                               {"w", kWeekMs},
                                               {"d", kDayMs},
                                               {"h", kHourMs},
                                               {"m", kMinuteMs},
                                               {"s", kSecondMs}}};
  if (text == "0") return 0;
  if (text.starts_with('P') || text.starts_with('p')) {
    std::string upper(text.substr(1));
    for (char& c : upper)
      if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    return iso_duration(upper);
  }
  const std::string abbreviated = abbreviate_units(text);
  TextScanner in(abbreviated);
  return take_units(in, kUnits, '\0');
}

std::optional<std::int64_t> size_bytes(std::string_view text) {
  const std::size_t end = std::min(text.find_first_not_of("+-0123456789"), text.size());
  std::string_view digits = text.substr(0, end);
  std::string suffix(text.substr(end));
  for (char& c : suffix)
    c = static_cast<char>(c | 0x20);
  std::int64_t unit = 1;
  if (!suffix.empty() && suffix != "b") {
    const std::size_t power = std::string_view("kmgt").find(suffix.front());
    const std::string rest = suffix.substr(1);
    if (power == std::string_view::npos ||
        (!rest.empty() && rest != "b" && rest != "ib" && rest != "i")) {
      digits = {};
    } else {
      for (std::size_t i = 0; i <= power; ++i)
        unit *= rest == "b" ? 1000 : 1024;
    }
  }
  const std::optional<std::int64_t> n = to_int64(digits);
  std::int64_t bytes = 0;
  if (!n || __builtin_mul_overflow(*n, unit, &bytes)) return std::nullopt;
  return bytes;
}

}  // namespace spool::units
