#include "store/config_units.h"

#include "base/units.h"
#include "store/topic_config.h"

namespace spool {

std::optional<std::string> without_units(std::string_view name, std::string_view value) {
  // What Kafka takes keeps its meaning, and its text.
  if (find_topic_config(name) == nullptr || validate_topic_config(name, value))
    return std::string(value);
  const bool is_number = value.find_first_not_of("-0123456789") == std::string_view::npos;
  if (is_number || (!name.ends_with(".ms") && !name.ends_with(".bytes"))) return std::string(value);
  const auto plain = name.ends_with(".ms") ? units::duration_ms(value) : units::size_bytes(value);
  return plain ? std::optional(std::to_string(*plain)) : std::nullopt;
}

}  // namespace spool
