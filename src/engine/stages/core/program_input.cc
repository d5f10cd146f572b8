#include "engine/stages/core/program_input.h"

#include <fmt/format.h>

#include "format/json_string.h"

namespace spool {

bool InputRecord::has_key(std::optional<std::string_view> key) const {
  if (key == decoded_key) return true;
  return key && decoded_key && decoded_key != stored.key && unquote_json(*decoded_key) == *key;
}

std::string InputPlace::text() const {
  if (!file) return fmt::format("{}-{} offset {}", at.topic, at.partition.value(), offset.value());
  const std::string& name = path.empty() ? *file : path;
  return fmt::format("{}{} {}", name.empty() ? "" : fmt::format("'{}' ", name), unit, line);
}

std::string InputPlace::uncommitted() const {
  if (file) return fmt::format("nothing is stored from {} on", text());
  return fmt::format("{}-{} is not committed from offset {}", at.topic, at.partition.value(),
                     offset.value());
}

}  // namespace spool
