#pragma once
/// Durations and sizes from text, as spool(1) describes them.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

namespace spool::units {

inline constexpr std::int64_t kSecondMs = 1000;
inline constexpr std::int64_t kMinuteMs = 60 * kSecondMs;
inline constexpr std::int64_t kHourMs = 60 * kMinuteMs;
inline constexpr std::int64_t kDayMs = 24 * kHourMs;
inline constexpr std::int64_t kWeekMs = 7 * kDayMs;

[[nodiscard]] std::optional<std::int64_t> duration_ms(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> size_bytes(std::string_view text);

/// A number of digits only; nullopt when it is empty, anything else, or past int64.
[[nodiscard]] std::optional<std::int64_t> to_int64(std::string_view digits);
/// `whole.fraction` times `unit_ms`, cut off below a millisecond; nullopt past int64.
[[nodiscard]] std::optional<std::int64_t> scaled(std::string_view whole, std::string_view fraction,
                                                 std::int64_t unit_ms);

inline constexpr std::string_view kDigits = "0123456789";

[[nodiscard]] inline bool all_digits(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

/// Walks over a text; every `take_` either takes what it names or leaves the place as it was.
class TextScanner {
 public:
  explicit TextScanner(std::string_view text) : rest_(text) {}
  [[nodiscard]] bool done() const { return rest_.empty(); }
  [[nodiscard]] char peek() const { return rest_.empty() ? '\0' : rest_.front(); }
  [[nodiscard]] std::string_view rest() const { return rest_; }

  bool take(char c) {
    if (peek() != c || rest_.empty()) return false;
    rest_.remove_prefix(1);
    return true;
  }
  bool take(std::string_view s) {
    if (!rest_.starts_with(s)) return false;
    rest_.remove_prefix(s.size());
    return true;
  }
  /// All the digits that are here, as many as there are.
  std::string_view take_digits() {
    const std::size_t n = std::min(rest_.find_first_not_of(kDigits), rest_.size());
    const std::string_view digits = rest_.substr(0, n);
    rest_.remove_prefix(n);
    return digits;
  }
  /// Exactly `count` digits, or -1.
  int take_number(std::size_t count) {
    if (rest_.size() < count || !all_digits(rest_.substr(0, count))) return -1;
    int n = 0;
    for (const char c : rest_.substr(0, count))
      n = n * 10 + (c - '0');
    rest_.remove_prefix(count);
    return n;
  }

 private:
  std::string_view rest_;
};

}  // namespace spool::units
