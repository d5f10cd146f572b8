#include "format/jq/exact_number.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool {
namespace {

/// No count of such terms that fits 63 bits makes a double infinite.
constexpr double kExactTermMax = 1e289;
constexpr int kExactNumberDigits = 37;

}  // namespace

ExactNumber ExactNumber::approximately(double value) {
  ExactNumber out;
  out.digits_ = std::bit_cast<std::int64_t>(value);
  out.scale_ = -1;
  return out;
}

bool ExactNumber::append_zeros(int count) {
  Wide longer = digits_;
  for (; count > 0; --count) {
    longer *= 10;
    if (longer >= kDigitsLimit || longer <= -kDigitsLimit) return false;
  }
  digits_ = longer;
  return true;
}

/// Returns false unless `text` is an exponent, such as e-3, with which the number stays exact.
bool ExactNumber::apply_exponent(std::string_view text) {
  if (text[0] != 'e' && text[0] != 'E') return false;
  text.remove_prefix(1);
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  std::uint8_t shift = 0;
  if (!number(text, shift)) return false;
  const int scale = is_negative ? scale_ + shift : scale_ - shift;
  if (scale > kExactNumberDigits || !append_zeros(-scale)) return false;
  scale_ = static_cast<std::int8_t>(std::max(scale, 0));
  return true;
}

bool ExactNumber::parse(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  // The zero of 0.5 does not count, so that every exact number is read back as it was written.
  std::size_t at = text.starts_with("0.") ? 1 : 0;
  const bool skips_zero = at > 0;
  int count = 0;
  int point = -1;
  const auto read_digits = [&](auto whole, int most) {
    for (; at < text.size() && count < most; ++at) {
      if (const int digit = text[at] - '0'; digit >= 0 && digit <= 9) {
        whole = whole * 10 + digit;
        ++count;
      } else if (text[at] == '.' && point < 0) {
        point = count;
      } else {
        break;
      }
    }
    return whole;
  };
  constexpr int kShortDigits = 18;  // These need no arithmetic of 128 bits.
  Wide whole = read_digits(std::int64_t{0}, kShortDigits);
  if (count == kShortDigits) whole = read_digits(whole, kExactNumberDigits);
  if (count == 0 && !skips_zero) return false;
  digits_ = is_negative ? -whole : whole;
  scale_ = static_cast<std::int8_t>(point < 0 ? 0 : count - point);
  if (at == text.size() || apply_exponent(text.substr(at))) return true;
  double rounded = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, problem] = std::from_chars(text.data(), end, rounded);
  *this = approximately(is_negative ? -rounded : rounded);
  return problem == std::errc() && stop == end && rounded <= kExactTermMax;
}

bool ExactNumber::align(ExactNumber& other) {
  if (!is_exact() || !other.is_exact()) return false;
  ExactNumber& coarse = scale_ < other.scale_ ? *this : other;
  const std::int8_t fine = scale_ < other.scale_ ? other.scale_ : scale_;
  if (!coarse.append_zeros(fine - coarse.scale_)) return false;
  coarse.scale_ = fine;
  return true;
}

long double ExactNumber::value() const {
  if (!is_exact()) return std::bit_cast<double>(static_cast<std::int64_t>(digits_));
  long double divisor = 1;
  for (int i = 0; i < scale_; ++i)
    divisor *= 10;
  return static_cast<long double>(digits_) / divisor;
}

ExactNumber ExactNumber::negated() const {
  if (!is_exact()) return approximately(-static_cast<double>(value()));
  ExactNumber out = *this;
  out.digits_ = -digits_;
  return out;
}

char* ExactNumber::write(char* out) const {
  if (!is_exact()) return fmt::format_to(out, "{}", static_cast<double>(value()));
  if (digits_ < 0) *out++ = '-';
  const Wide size = digits_ < 0 ? -digits_ : +digits_;
  std::array<char, kTextBytesMax> buffer;
  char* const begin = buffer.data();
  const char* end =
      size <= INT64_MAX
          ? std::to_chars(begin, begin + buffer.size(), static_cast<std::int64_t>(size)).ptr
          : fmt::format_to(begin, "{}", size);
  std::ptrdiff_t places = size == 0 ? 0 : scale_;
  for (; places > 0 && end[-1] == '0'; --places)
    --end;
  const std::ptrdiff_t whole = std::max<std::ptrdiff_t>(end - begin - places, 0);
  out = whole > 0 ? std::copy_n(begin, whole, out) : std::fill_n(out, 1, '0');
  if (places == 0) return out;
  *out++ = '.';
  out = std::fill_n(out, places - (end - begin - whole), '0');
  return std::copy_n(begin + whole, end - begin - whole, out);
}

void ExactNumber::append(std::string& out) const {
  std::array<char, kTextBytesMax> text{};
  out.append(text.data(), write(text.data()));
}

}  // namespace spool
