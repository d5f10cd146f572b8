#pragma once
/// Splits a JSON object or array into its members, and keeps their text as it is written.

#include <string_view>
#include <vector>

#include "format/json_scanner.h"

namespace spool {

struct JsonMember {
  std::string_view name;  ///< It has its quotes, and is empty in an array.
  std::string_view value;

  bool operator==(const JsonMember&) const = default;
};

/// Takes the first value off `json`, and sets `out` to its members. Returns false if `json` does
/// not begin with valid JSON.
[[nodiscard]] inline bool take_json_members(std::string_view& json, std::vector<JsonMember>& out) {
  out.clear();
  int depth = 0;
  std::string_view name;
  const char* nested = nullptr;
  JsonScanner scanner(json, [&](JsonToken token, std::string_view text) {
    if (token == JsonToken::kOpen && ++depth == 2) nested = text.data();
    if (token == JsonToken::kClose && --depth == 1)
      out.push_back({name, {nested, text.data() + 1}});
    if (depth != 1) return;
    if (token == JsonToken::kName) name = text;
    if (token == JsonToken::kString || token == JsonToken::kScalar || token == JsonToken::kEmpty)
      out.push_back({name, text});
  });
  if (!scanner.value()) return false;
  json.remove_prefix(scanner.position());
  return true;
}

}  // namespace spool
