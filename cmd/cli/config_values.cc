#include "cli/config_values.h"

#include <fmt/format.h>

#include "format/values.h"
#include "store/topic_config.h"

namespace spool {

Result<std::string> plain_config_value(std::string_view name, std::string_view value) {
  // What Kafka takes keeps its meaning, and its text.
  if (find_topic_config(name) == nullptr || validate_topic_config(name, value))
    return std::string(value);
  const bool is_number = value.find_first_not_of("-0123456789") == std::string_view::npos;
  if (is_number || (!name.ends_with(".ms") && !name.ends_with(".bytes"))) return std::string(value);
  const auto plain = name.ends_with(".ms") ? parse_duration_ms(value) : parse_size_bytes(value);
  if (plain) return std::to_string(*plain);
  return fail(Errc::kUsage, fmt::format("topic config '{}': {}", name, plain.error().context),
              plain.error().hints);
}

}  // namespace spool
