#pragma once
/// Values of topic configs as our command line takes them.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool {

/// `retention.ms=7d` and `segment.bytes=64M` as the plain numbers that Kafka takes, by the ending
/// of the name; everything else as it stands, for the config itself to judge. Errc::kUsage for what
/// is neither a number nor one of these.
[[nodiscard]] Result<std::string> plain_config_value(std::string_view name, std::string_view value);

}  // namespace spool
