#pragma once
/// Values of topic configs as our command line takes them.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool {

/// without_units(), or else Errc::kUsage.
[[nodiscard]] Result<std::string> plain_config_value(std::string_view name, std::string_view value);

}  // namespace spool
