#pragma once
/// A term or a sum of --stats or --reduce. Decimals are exact up to 37 digits, and doubles beyond
/// that.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace spool {

/// It is trivially copyable, and packed, so that a row of a table can hold its bytes.
class [[gnu::packed]] ExactNumber {
 public:
  /// Reads a decimal, with an optional sign and exponent. Returns false if the text is no number,
  /// or is so large that a sum could become infinite.
  [[nodiscard]] bool parse(std::string_view text);
  [[nodiscard]] static ExactNumber approximately(double value);

  [[nodiscard]] bool is_exact() const { return scale_ >= 0; }
  [[nodiscard]] long double value() const;
  [[nodiscard]] ExactNumber negated() const;

  void add(ExactNumber other) {
    if (!shares_scale(other) && !align(other)) return round_to(value() + other.value());
    digits_ = digits_ + other.digits_;
    if (digits_ >= kDigitsLimit || digits_ <= -kDigitsLimit) round_to(value());
  }
  [[nodiscard]] friend bool operator<(ExactNumber a, ExactNumber b) {
    return a.shares_scale(b) || a.align(b) ? a.digits_ < b.digits_ : a.value() < b.value();
  }

  static constexpr std::size_t kTextBytesMax = 48;
  /// Writes the number as JSON, without trailing zeros, and returns the end of that text.
  char* write(char* out) const;
  void append(std::string& out) const;

 private:
  __extension__ using Wide = __int128;
  /// This is 10 to the power of 37. The sum of two smaller numbers fits 128 bits.
  static constexpr Wide kDigitsLimit =
      Wide{1'000'000'000'000'000'000} * 1'000'000'000'000'000'000 * 10;

  [[nodiscard]] bool shares_scale(const ExactNumber& other) const {
    return scale_ == other.scale_ && is_exact();
  }
  /// Gives both the same scale. Returns false unless both are exact and fit.
  [[nodiscard]] bool align(ExactNumber& other);
  /// Returns false if the digits would reach their limit.
  [[nodiscard]] bool append_zeros(int count);
  [[nodiscard]] bool apply_exponent(std::string_view text);
  void round_to(long double value) { *this = approximately(static_cast<double>(value)); }

  Wide digits_ = 0;        ///< These are the bits of a double if the number is not exact.
  std::int8_t scale_ = 0;  ///< So many digits follow the point. It is -1 for a double.
};

}  // namespace spool
