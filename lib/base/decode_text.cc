#include "base/decode_text.h"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

namespace spool {

bool append_utf16(std::u16string_view units, std::string& out) {
  for (std::size_t i = 0; i < units.size(); ++i) {
    std::uint32_t code = units[i];
    if (code >= 0xD800 && code < 0xE000) {
      if (code >= 0xDC00 || ++i == units.size() || (units[i] & 0xFC00U) != 0xDC00) return false;
      code = 0x10000 + ((code & 0x3FFU) << 10) + (units[i] & 0x3FFU);
    }
    const int trailing = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    const std::uint32_t lead = trailing == 0 ? 0 : 0xFF80U >> trailing;
    out += static_cast<char>(lead | (code >> (6 * trailing)));
    for (int left = trailing - 1; left >= 0; --left)
      out += static_cast<char>(0x80U | ((code >> (6 * left)) & 0x3FU));
  }
  return true;
}

Result<std::string> decode_text(std::string_view bytes, std::string_view name) {
  using namespace std::string_view_literals;
  const auto invalid = [&](std::string_view before, std::string_view cause) {
    return fail(Errc::kInvalid,
                fmt::format("'{}', line {}: {}", name, std::ranges::count(before, '\n') + 1, cause),
                {"save the file as UTF-8 text"});
  };
  if (bytes.starts_with("\xFF\xFE\0\0"sv) || bytes.starts_with("\0\0\xFE\xFF"sv))
    return invalid({}, "UTF-32 is not supported");
  // Without a byte order mark, two ASCII characters at the start identify UTF-16.
  const auto zeros_at = [&](std::size_t at) {
    return bytes.size() >= 4 && bytes[at] == 0 && bytes[at + 2] == 0 && bytes[1 - at] != 0;
  };
  const bool big_endian = bytes.starts_with("\xFE\xFF") || zeros_at(0);
  std::string converted;
  if (big_endian || bytes.starts_with("\xFF\xFE") || zeros_at(1)) {
    std::u16string units;
    for (std::size_t i = 0; i + 1 < bytes.size(); i += 2) {
      const auto a = static_cast<std::uint8_t>(bytes[i]);
      const auto b = static_cast<std::uint8_t>(bytes[i + 1]);
      units += static_cast<char16_t>(big_endian ? a << 8 | b : b << 8 | a);
    }
    if (!append_utf16(units, converted) || bytes.size() % 2 != 0)
      return invalid(converted, "malformed or truncated UTF-16");
    bytes = converted;
  }
  while (bytes.starts_with("\xEF\xBB\xBF"))
    bytes.remove_prefix(3);
  std::string out;
  out.reserve(bytes.size());
  char previous = 0;
  for (const char c : bytes) {
    if (c == 0) return invalid(out, "found a NUL byte, so this is not a text file");
    if (c != '\n' || previous != '\r') out += c == '\r' ? '\n' : c;
    previous = c;
  }
  return out;
}

}  // namespace spool
