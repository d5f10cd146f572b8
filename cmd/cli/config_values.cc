#include "cli/config_values.h"

#include <fmt/format.h>

#include "format/values.h"
#include "store/config_units.h"

namespace spool {

Result<std::string> plain_config_value(std::string_view name, std::string_view value) {
  if (auto plain = without_units(name, value)) return std::move(*plain);
  const auto plain = name.ends_with(".ms") ? parse_duration_ms(value) : parse_size_bytes(value);
  return fail(Errc::kUsage, fmt::format("topic config '{}': {}", name, plain.error().context),
              plain.error().hints);
}

}  // namespace spool
