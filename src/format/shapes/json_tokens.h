#pragma once
/// Finds the ends of strings and numbers in a padded JSON text: kJsonPadding readable bytes follow
/// it, of which the first is zero. That ends every token, so no read needs a bounds check.

#include <bit>
#include <cstring>
#include <string_view>

#include "format/byte_scan.h"
#include "format/values.h"

namespace spool {

inline constexpr std::size_t kJsonPadding = 64;

/// Copies `text` to `to`, which must have room for the padding too, and returns the copy.
[[nodiscard]] inline std::string_view padded_copy(std::string_view text, char* to) {
  std::memset(to + text.copy(to, text.size()), 0, kJsonPadding);
  return {to, text.size()};
}

using SignedByteVector = signed char __attribute__((vector_size(16)));

/// The next quote, backslash or control character, or with `Ascii` also a byte above 127.
template <bool Ascii = false>
[[nodiscard, gnu::always_inline]] inline const char* json_plain_end(const char* at) {
  for (;; at += sizeof(ByteVector)) {
    const ByteVector v = load_vector(at);
    const auto low = Ascii ? std::bit_cast<SignedByteVector>(v) < ' ' : v < ' ';
    if (const std::uint32_t stops = high_bits((v == '"') | (v == '\\') | low))
      return at + std::countr_zero(stops);
  }
}

/// The end of a run of digits, which may be empty.
[[nodiscard, gnu::always_inline]] inline const char* json_digits_end(const char* at) {
  // A loop over the bytes would mispredict the end of most numbers.
  for (;; at += sizeof(ByteVector)) {
    const auto moved = std::bit_cast<SignedByteVector>(load_vector(at) + (128 - '0'));
    if (const std::uint32_t others = high_bits(moved > -128 + 9))
      return at + std::countr_zero(others);
  }
}

/// The end of the number at `at`, or null.
[[nodiscard, gnu::always_inline]] inline const char* json_number_end(const char* at) {
  if (*at == '-') [[unlikely]]
    ++at;
  const char* end = json_digits_end(at);
  // One test for no digits and for a zero before others, so that a lone zero is not mispredicted.
  if (static_cast<std::size_t>(end - at - 1) > (*at == '0' ? 0U : ~0U)) return nullptr;
  if (*end == '.') {
    end = json_digits_end(at = end + 1);
    if (end == at) return nullptr;
  }
  if ((*end | 0x20) != 'e') [[likely]]
    return end;
  at = end + (end[1] == '+' || end[1] == '-' ? 2 : 1);
  return is_digit(*at) ? json_digits_end(at) : nullptr;
}

}  // namespace spool
