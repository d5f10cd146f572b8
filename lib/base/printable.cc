#include "base/printable.h"

#include <cstdint>

#include <fmt/format.h>

namespace spool {

namespace {

/// The length in bytes of the first character, or 0 if it must be escaped.
std::size_t printable_length(std::string_view text) {
  const auto lead = static_cast<std::uint8_t>(text.front());
  if (lead < 0x80) return lead >= 0x20 && lead != 0x7f ? 1 : 0;
  const std::size_t length = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  if (lead < 0xc2 || lead > 0xf4 || text.size() < length) return 0;
  std::uint32_t code = lead & (0x7fU >> length);
  for (const char c : text.substr(1, length - 1)) {
    const auto byte = static_cast<std::uint8_t>(c);
    if ((byte & 0xc0U) != 0x80) return 0;
    code = code << 6 | (byte & 0x3fU);
  }
  const std::uint32_t lowest = length == 2 ? 0xa0 : length == 3 ? 0x800 : 0x10000;
  const bool surrogate = code >= 0xd800 && code < 0xe000;
  return code >= lowest && code <= 0x10ffff && !surrogate ? length : 0;
}

std::size_t printable_prefix(std::string_view text) {
  const char* at = text.data();
  const char* const end = at + text.size();
  for (;;) {
    while (at < end && *at >= ' ' && *at <= '~')  // most text
      ++at;
    const std::size_t length = at < end ? printable_length({at, end}) : 0;
    if (length == 0) return static_cast<std::size_t>(at - text.data());
    at += length;
  }
}

}  // namespace

void append_printable(std::string_view text, std::string& out, std::string_view keep) {
  for (;;) {
    const std::size_t plain = printable_prefix(text);
    out.append(text.data(), plain);
    if (plain == text.size()) return;
    if (keep.find(text[plain]) != std::string_view::npos) {
      out += text[plain];
    } else {
      out += fmt::format("\\x{:02x}", static_cast<std::uint8_t>(text[plain]));
    }
    text.remove_prefix(plain + 1);
  }
}

std::string printable(std::string_view text, std::string_view keep) {
  std::string out;
  append_printable(text, out, keep);
  return out;
}

}  // namespace spool
