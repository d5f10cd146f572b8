#pragma once
/// Values of topic configs with units.

#include <optional>
#include <string>
#include <string_view>

namespace spool {

/// `retention.ms=7d` and `segment.bytes=64M` as the plain numbers that Kafka takes, by the ending
/// of the name; everything else as it stands, for the config itself to judge. nullopt for what is
/// neither a number nor one of these.
[[nodiscard]] std::optional<std::string> without_units(std::string_view name,
                                                       std::string_view value);

}  // namespace spool
