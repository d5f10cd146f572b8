#pragma once
/// Per-group overrides of the `group.consumer.*` broker configs (the GROUP config resource).
///
/// They are limited to 4 MiB in total, or about 40,000 values.

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "broker/config/settings.h"

namespace spool::broker {

struct GroupConfigDef {
  std::string_view name;
  /// The broker configs that hold its default and its bounds.
  std::string_view preset, min, max;
};

inline constexpr GroupConfigDef kGroupHeartbeatInterval{
    "consumer.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms",
    "group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"};
inline constexpr GroupConfigDef kGroupSessionTimeout{
    "consumer.session.timeout.ms", "group.consumer.session.timeout.ms",
    "group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"};
inline constexpr std::array kGroupConfigDefs{kGroupHeartbeatInterval, kGroupSessionTimeout};

struct ConsumerTimeouts {
  std::int32_t session_ms = 0;
  std::int32_t heartbeat_ms = 0;
};
/// The values in effect for `group`. Overrides are clamped to this broker's bounds, which may have
/// changed since they were set.
[[nodiscard]] ConsumerTimeouts consumer_timeouts(const Settings& settings, std::string_view group);

/// The name that an override is stored under: NAME/HEX, where HEX is the group id.
[[nodiscard]] std::string group_config_key(std::string_view group, std::string_view name);
/// The groups that have an override.
[[nodiscard]] std::set<std::string> configured_groups(const Settings& settings);

/// Validates `updates`, and returns them by key. Errc::kUsage.
[[nodiscard]] Result<cluster::ConfigUpdates> group_config_updates(
    const Settings& settings, std::string_view group, const cluster::ConfigUpdates& updates);
/// Errc::kUsage if the `group.consumer.*` broker configs contradict each other.
[[nodiscard]] Result<void> validate_group_defaults(const Settings& settings);

}  // namespace spool::broker
