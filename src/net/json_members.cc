#include "net/json_members.h"

#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/decode_text.h"

namespace spool::net {
namespace {

/// Takes a JSON string, after its opening quote, off `text`.
std::optional<std::string> take_json_string(std::string_view& text) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') {
      text.remove_prefix(at + 1);
      return out;
    }
    if (text[at] != '\\') {
      out += text[at];
    } else if (const std::string_view escape = text.substr(++at, 5); escape.starts_with('u')) {
      std::uint16_t unit = 0;
      std::from_chars(escape.data() + 1, escape.data() + escape.size(), unit, 16);
      if (!append_utf16(std::u16string{static_cast<char16_t>(unit)}, out)) out += '?';
      at += 4;
    } else if (!escape.empty()) {
      const std::size_t control = std::string_view("bfnrt").find(escape[0]);
      out += control == std::string_view::npos ? escape[0] : "\b\f\n\r\t"[control];
    }
  }
  return std::nullopt;
}

}  // namespace

std::map<std::string, std::string> json_members(std::string_view text) {
  std::map<std::string, std::string> members;
  std::string key;
  std::string value;
  for (int depth = 0; !text.empty();) {
    const char c = text.front();
    text.remove_prefix(1);
    if (c == ' ' || c == '\t' || c == '\r' || c == '\n') continue;
    if (depth == 0 && c != '{') break;
    if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '"') {
      const std::optional<std::string> string = take_json_string(text);
      if (!string) break;
      if (depth == 1) value = *string;
    } else if (depth > 1) {
      if (c == '}' || c == ']') --depth;
    } else if (c == ':') {
      key = std::exchange(value, "");
    } else if (c == ',' || c == '}') {
      members[key] = std::exchange(value, "");
      if (c == '}') return members;
    } else if ((c >= '0' && c <= '9') || c == '.') {
      value += c;
    }
  }
  return {};
}

}  // namespace spool::net
