#include "format/json_normalize.h"

#include <algorithm>

#include "base/encoding.h"
#include "format/json_check.h"
#include "format/json_record.h"
#include "format/utf8.h"

namespace spool {
namespace {

/// Removes a quoted string, or else one byte, from the front of `text`.
std::string_view take_json_token(std::string_view& text) {
  std::size_t last = 0;
  if (text.starts_with('"'))
    for (last = 1; last < text.size() && text[last] != '"'; ++last)
      if (text[last] == '\\') ++last;
  const std::string_view token = text.substr(0, last + 1);
  text.remove_prefix(token.size());
  return token;
}

int json_depth_change(std::string_view token) {
  return token == "{" || token == "[" ? 1 : token == "}" || token == "]" ? -1 : 0;
}

/// kcat escapes only quotes, backslashes and control characters. False for any other string.
bool append_kcat_string(std::string_view token, std::string& out) {
  if (token.size() < 2 || !token.ends_with('"')) return false;
  std::string bytes;
  for (std::size_t at = 1; at + 1 < token.size(); ++at) {
    if (static_cast<unsigned char>(token[at]) < 0x20) return false;
    if (token[at] != '\\') {
      bytes += token[at];
    } else if (const auto i = std::string_view("\"\\/bfnrt").find(token[++at]);
               i != std::string_view::npos) {
      bytes += "\"\\/\b\f\n\r\t"[i];
    } else {
      const std::string_view digits = token.substr(std::min(at + 3, token.size()), 2);
      if (token.substr(at, 3) != "u00" || digits >= "80" || !decode_hex(digits, bytes))
        return false;
      at += 4;
    }
  }
  append_json_bytes(bytes, out);
  return true;
}

/// Moves the member value at the front of `text` to `out` as a string, if it is embedded JSON.
void quote_embedded_json(std::string_view& text, bool has_schema, std::string& out) {
  std::string compact;
  std::string_view rest = text;
  std::size_t tokens = 0;
  for (int depth = 0; !rest.empty() && (depth > 0 || (rest[0] != ',' && rest[0] != '}'));) {
    if (compact.empty() && ((rest[0] == '"' && !has_schema) || rest[0] == 'n')) return;
    const std::string_view token = take_json_token(rest);
    depth += json_depth_change(token);
    if (token.find_first_not_of(" \t\r\n") != 0) continue;
    compact += token;
    ++tokens;
  }
  const std::string_view original = text.substr(0, text.size() - rest.size());
  text = rest;
  const bool base64 = !has_schema && tokens == 5 && compact.starts_with(R"({"base64":")");
  if (base64 || json_error_position(original))
    out += original;
  else
    append_json_bytes(compact, out);
}

}  // namespace

std::string normalize_json_record(std::string_view text, SchemaParts embedded) {
  const bool binary = !is_utf8(text) && text.find("\"payload\"") != std::string_view::npos;
  std::string out;
  std::string_view name;
  for (int depth = 0; !text.empty();) {
    const std::string_view token = take_json_token(text);
    depth += json_depth_change(token);
    if (token.starts_with('"')) name = token;
    if (!binary || is_utf8(token) || !append_kcat_string(token, out)) out += token;
    if (depth == 1 && token == ":" &&
        (name == "\"key\"" || name == "\"value\"" || name == "\"payload\""))
      quote_embedded_json(text, name == "\"key\"" ? embedded.key : embedded.value, out);
  }
  return out;
}

}  // namespace spool
