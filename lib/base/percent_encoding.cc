#include "base/percent_encoding.h"

#include <cctype>
#include <charconv>

#include <fmt/format.h>

namespace spool {

std::string percent_encode(std::string_view text, std::string_view kept) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte < 0x80 && std::isalnum(byte) != 0) || kept.find(c) != std::string_view::npos)
      out += c;
    else
      out += fmt::format("%{:02X}", byte);
  }
  return out;
}

std::string percent_decode(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    unsigned char byte = 0;
    const char* const at = &text.front();
    const bool escape =
        text.size() >= 3 && *at == '%' && std::from_chars(at + 1, at + 3, byte, 16).ptr == at + 3;
    out += escape ? static_cast<char>(byte) : *at;
    text.remove_prefix(escape ? 3 : 1);
  }
  return out;
}

}  // namespace spool
