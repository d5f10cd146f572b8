#include "format/avro_logical.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/encoding.h"

namespace spool::schema::avro {
namespace {

constexpr std::int64_t kSecondsInDay = 86'400;
/// The calendar repeats every 400 years, which extends std::chrono's range of years.
constexpr std::int64_t kDaysIn400Years = 146'097;
constexpr std::array<std::size_t, 5> kUuidGroupBytes{4, 2, 2, 2, 6};

std::int64_t units_per_second(int places) {
  return places == 3 ? 1000 : places == 6 ? 1'000'000 : 1'000'000'000;
}

void append_zero_padded(std::int64_t n, int width, std::string& out) {
  const fmt::format_int digits(n);
  for (auto size = static_cast<int>(digits.size()); size < width; ++size)
    out += '0';
  out.append(digits.data(), digits.size());
}

void negate_twos_complement(std::string& bytes) {
  bool carry = true;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
    *byte = static_cast<char>(~*byte + (carry ? 1 : 0));
    carry = carry && *byte == 0;
  }
}

/// limbs = limbs * factor + carry, with the least significant limb first.
template <std::uint64_t kRadix>
void multiply_add(std::vector<std::uint32_t>& limbs, std::uint64_t factor, std::uint64_t carry) {
  for (std::uint32_t& limb : limbs) {
    carry += limb * factor;
    limb = static_cast<std::uint32_t>(carry % kRadix);
    carry /= kRadix;
  }
  if (carry != 0) limbs.push_back(static_cast<std::uint32_t>(carry));
}

/// Remembers the first mismatch. Results stay in range after one, so that arithmetic is safe.
class TextScanner {
 public:
  explicit TextScanner(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool more() const { return ok_ && !rest_.empty(); }
  [[nodiscard]] bool matched() const { return ok_ && rest_.empty(); }
  void require(bool condition) { ok_ = ok_ && condition; }
  bool skip(std::string_view any_of) {
    if (rest_.empty() || any_of.find(rest_[0]) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  /// 0 if there is none.
  int sign() { return skip("-") ? -1 : skip("+") ? 1 : 0; }
  std::string_view digits(std::size_t most = std::string_view::npos) {
    const auto run = rest_.substr(0, std::min(most, rest_.find_first_not_of("0123456789")));
    rest_.remove_prefix(run.size());
    return run;
  }
  std::int64_t number(std::size_t fewest, std::size_t most) {
    const std::string_view run = digits(most);
    require(run.size() >= fewest);
    std::int64_t n = 0;
    std::from_chars(run.begin(), run.end(), n);
    return n;
  }
  std::int64_t two_digits(std::int64_t largest) {
    const std::int64_t n = number(2, 2);
    require(n <= largest);
    return n;
  }
  std::int64_t fraction(int places) {
    if (!skip(".,")) return 0;
    const std::string_view run = digits();
    const auto kept = static_cast<std::size_t>(places);
    require(!run.empty() && run.find_first_not_of('0', kept) == std::string_view::npos);
    std::int64_t n = 0;
    for (std::size_t i = 0; i < kept; ++i)
      n = n * 10 + (i < run.size() ? run[i] - '0' : 0);
    return n;
  }
  std::int64_t days() {
    const int era = sign();
    const std::int64_t year = era == 0 ? number(4, 4) : era * number(4, 9);
    require(skip("-"));
    const auto month = static_cast<int>(two_digits(12));
    require(skip("-"));
    const auto day =
        std::chrono::year(static_cast<int>(year % 400)) / month / static_cast<int>(two_digits(31));
    require(day.ok());
    if (!ok_) return 0;
    return std::chrono::sys_days(day).time_since_epoch().count() + year / 400 * kDaysIn400Years;
  }
  std::int64_t time_of_day(int places) {
    std::int64_t seconds = two_digits(23) * 3600;
    require(skip(":"));
    seconds += two_digits(59) * 60;
    if (!skip(":")) return seconds * units_per_second(places);
    seconds += two_digits(59);
    return seconds * units_per_second(places) + fraction(places);
  }
  std::int64_t zone_seconds() {
    if (skip("Zz")) return 0;
    const int east = sign();
    require(east != 0);
    const std::int64_t hours = two_digits(23);
    return east * (hours * 60 + (skip(":") || more() ? two_digits(59) : 0)) * 60;
  }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace

std::optional<Decimal> Decimal::parse(std::string_view text) {
  TextScanner in(text);
  Decimal n;
  n.negative = in.sign() < 0;
  n.digits = in.digits();
  if (in.skip(".")) {
    const std::string_view fraction = in.digits();
    n.digits += fraction;
    n.scale = std::ssize(fraction);
  }
  if (in.skip("eE")) n.scale += in.sign() < 0 ? in.number(1, 10) : -in.number(1, 10);
  if (!in.matched() || n.digits.empty()) return std::nullopt;
  n.digits.erase(0, n.digits.find_first_not_of('0'));
  if (n.digits.empty()) n.negative = false;
  return n;
}

std::optional<Decimal> Decimal::from_bytes(std::string_view bytes, std::int64_t places) {
  Decimal n;
  n.negative = !bytes.empty() && (bytes[0] & 0x80) != 0;
  n.scale = places;
  std::string magnitude(bytes);
  if (n.negative) negate_twos_complement(magnitude);
  std::vector<std::uint32_t> limbs;
  for (const char byte : magnitude) {
    multiply_add<100'000'000>(limbs, 256, static_cast<unsigned char>(byte));
    if (std::ssize(limbs) * 8 > kDecimalDigitsMax) return std::nullopt;
  }
  for (auto limb = limbs.rbegin(); limb != limbs.rend(); ++limb)
    append_zero_padded(*limb, n.digits.empty() ? 0 : 8, n.digits);
  return n;
}

bool Decimal::rescale(std::int64_t places, std::int64_t precision) {
  if (!digits.empty()) {
    const std::int64_t size = std::ssize(digits) + places - scale;
    if (size > precision || std::cmp_less_equal(size, digits.find_last_not_of('0'))) return false;
    digits.resize(static_cast<std::size_t>(size), '0');
  }
  scale = places;
  return true;
}

std::string Decimal::to_bytes() const {
  std::vector<std::uint32_t> limbs;
  for (const char digit : digits)
    multiply_add<std::uint64_t{1} << 32>(limbs, 10, static_cast<std::uint64_t>(digit - '0'));
  std::string bytes(1, '\0');
  for (auto limb = limbs.rbegin(); limb != limbs.rend(); ++limb)
    for (const int shift : {24, 16, 8, 0})
      bytes += static_cast<char>(*limb >> shift);
  if (negative) negate_twos_complement(bytes);
  while (bytes.size() > 1 && bytes[0] == ((bytes[1] & 0x80) != 0 ? '\xff' : '\0'))
    bytes.erase(0, 1);
  return bytes;
}

void Decimal::append_to(std::string& out) const {
  if (negative) out += '-';
  const bool exponent = scale < 0 || scale > kDecimalDigitsMax;
  const std::size_t places = exponent ? 0 : static_cast<std::size_t>(scale);
  if (digits.size() <= places) out.append(places + 1 - digits.size(), '0');
  out += digits;
  if (places > 0) out.insert(out.size() - places, 1, '.');
  if (exponent) out += fmt::format("E{:+}", -scale);
}

std::strong_ordering Decimal::compare(const Decimal& other) const {
  const auto sign = [](const Decimal& n) { return n.digits.empty() ? 0 : n.negative ? -1 : 1; };
  if (sign(*this) != sign(other) || digits.empty()) return sign(*this) <=> sign(other);
  const auto magnitude = [](const Decimal& n) {
    return std::pair(std::ssize(n.digits) - n.scale,
                     std::string_view(n.digits).substr(0, n.digits.find_last_not_of('0') + 1));
  };
  return negative ? magnitude(other) <=> magnitude(*this) : magnitude(*this) <=> magnitude(other);
}

std::optional<std::int64_t> exact_integer(std::string_view text) {
  std::int64_t n = 0;
  const auto [end, problem] = std::from_chars(text.begin(), text.end(), n);
  if (end == text.end()) return problem == std::errc() ? std::optional(n) : std::nullopt;
  auto decimal = Decimal::parse(text);
  if (!decimal || !decimal->rescale(0, 19)) return std::nullopt;
  std::string plain;
  decimal->append_to(plain);
  return exact_integer(plain);
}

bool is_time_of_day(std::int64_t units, int places) {
  return units >= 0 && units < kSecondsInDay * units_per_second(places);
}

void append_date(std::int64_t days, std::string& out) {
  const std::chrono::year_month_day day{
      std::chrono::sys_days(std::chrono::days(days % kDaysIn400Years))};
  const std::int64_t year = static_cast<int>(day.year()) + days / kDaysIn400Years * 400;
  if (year < 0 || year > 9999) out += year < 0 ? '-' : '+';
  append_zero_padded(year < 0 ? -year : year, 4, out);
  append_zero_padded(static_cast<unsigned>(day.month()), 2, out += '-');
  append_zero_padded(static_cast<unsigned>(day.day()), 2, out += '-');
}

void append_time(std::int64_t units, int places, std::string& out) {
  const std::int64_t seconds = units / units_per_second(places);
  append_zero_padded(seconds / 3600, 2, out);
  append_zero_padded(seconds / 60 % 60, 2, out += ':');
  append_zero_padded(seconds % 60, 2, out += ':');
  append_zero_padded(units % units_per_second(places), places, out += '.');
}

void append_timestamp(std::int64_t units, int places, std::string& out) {
  const std::int64_t day = kSecondsInDay * units_per_second(places);
  const std::int64_t borrow = units % day < 0 ? 1 : 0;
  append_date(units / day - borrow, out);
  append_time(units % day + borrow * day, places, out += 'T');
}

std::optional<std::int64_t> date_from_text(std::string_view text) {
  TextScanner in(text);
  const std::int64_t days = in.days();
  return in.matched() ? std::optional(days) : std::nullopt;
}

std::optional<std::int64_t> time_from_text(std::string_view text, int places) {
  TextScanner in(text);
  const std::int64_t units = in.time_of_day(places);
  return in.matched() ? std::optional(units) : std::nullopt;
}

std::optional<std::int64_t> timestamp_from_text(std::string_view text, int places, bool zoned) {
  TextScanner in(text);
  __extension__ __int128 seconds = in.days() * kSecondsInDay;
  in.require(in.skip("Tt "));
  const std::int64_t within_day = in.time_of_day(places);
  if (zoned) seconds -= in.zone_seconds();
  const auto units = seconds * units_per_second(places) + within_day;
  if (!in.matched() || units < INT64_MIN || units > INT64_MAX) return std::nullopt;
  return static_cast<std::int64_t>(units);
}

std::optional<Decimal> seconds_from_text(std::string_view text, bool dated) {
  TextScanner in(text);
  __extension__ __int128 nanos = dated ? in.days() * kSecondsInDay : 0;
  nanos *= units_per_second(9);
  if (!dated || in.skip("Tt ")) {
    nanos += in.time_of_day(9);
    if (dated && in.more()) nanos -= in.zone_seconds() * units_per_second(9);
  }
  if (!in.matched()) return std::nullopt;
  return Decimal{nanos < 0, nanos == 0 ? "" : fmt::format("{}", nanos < 0 ? -nanos : nanos), 9};
}

void append_duration(std::string_view bytes, std::string& out) {
  const auto at = [&](std::size_t i) {
    return std::byteswap(load_be<std::uint32_t>(&as_bytes(bytes)[i]));
  };
  out += fmt::format("P{}M{}DT{}.{:03}S", at(0), at(4), at(8) / 1000, at(8) % 1000);
}

bool duration_from_text(std::string_view text, std::string& out) {
  TextScanner in(text);
  in.require(in.skip("P") && in.more() && !text.ends_with('T'));
  // Consumes a component only if it has the given designator.
  const auto part = [&](std::string_view designator) -> std::int64_t {
    TextScanner ahead = in;
    std::int64_t n = ahead.number(1, 10);
    if (designator == "S") n = n * 1000 + ahead.fraction(3);
    if (!ahead.skip(designator)) return 0;
    in = ahead;
    return n;
  };
  std::int64_t months = part("Y") * 12;
  months += part("M");
  std::int64_t days = part("W") * 7;
  days += part("D");
  std::int64_t millis = 0;
  if (in.skip("T")) {
    millis += part("H") * 3'600'000;
    millis += part("M") * 60'000;
    millis += part("S");
  }
  for (const std::int64_t n : {months, days, millis}) {
    in.require(std::in_range<std::uint32_t>(n));
    for (const int shift : {0, 8, 16, 24})
      out += static_cast<char>(n >> shift);
  }
  return in.matched();
}

void append_uuid(std::string_view bytes, std::string& out) {
  for (const std::size_t size : kUuidGroupBytes) {
    append_hex(bytes.substr(0, size), out);
    bytes.remove_prefix(size);
    if (!bytes.empty()) out += '-';
  }
}

bool uuid_from_text(std::string_view text, std::string& out) {
  if (text.size() != 36) return false;
  std::size_t at = 0;
  for (const std::size_t size : kUuidGroupBytes) {
    if ((at > 0 && text[at - 1] != '-') || !decode_hex(text.substr(at, size * 2), out))
      return false;
    at += size * 2 + 1;
  }
  return true;
}

}  // namespace spool::schema::avro
