#include "format/json_string.h"

#include "format/json_value.h"

namespace spool {

std::optional<std::string> unquote_json(std::string_view text) {
  if (!text.starts_with('"')) return std::nullopt;
  thread_local JsonDocument document;
  const JsonElement* const root = document.parse(text);
  if (root == nullptr) return std::nullopt;
  return std::string(root->get_string().value_unsafe());
}

}  // namespace spool
