#pragma once
/// The URL-safe base64 of tokens, without padding.

#include <string>
#include <string_view>

namespace spool::net {

inline constexpr std::string_view kBase64urlDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

[[nodiscard]] inline std::string to_base64url(std::string_view bytes) {
  std::string out;
  unsigned bits = 0;
  unsigned count = 0;
  for (const char c : bytes) {
    bits = (bits & 0xffU) << 8U | static_cast<unsigned char>(c);
    for (count += 8; count >= 6; count -= 6)
      out += kBase64urlDigits[bits >> (count - 6) & 63U];
  }
  if (count > 0) out += kBase64urlDigits[bits << (6 - count) & 63U];
  return out;
}

/// Stops at the first character that is not a digit.
[[nodiscard]] inline std::string from_base64url(std::string_view text) {
  text = text.substr(0, text.find_first_not_of(kBase64urlDigits));
  std::string out;
  std::size_t bits = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    bits = bits << 6U | kBase64urlDigits.find(text[i]);
    if (i % 4 != 0) out += static_cast<char>(bits >> (6 - 2 * (i % 4)));
  }
  return out;
}

}  // namespace spool::net
