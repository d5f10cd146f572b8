#include "broker/config/group_configs.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include <fmt/format.h>

namespace spool::broker {

namespace {

/// Every change rewrites the config file.
constexpr std::size_t kGroupConfigBytesMax = std::size_t{4} << 20;

std::optional<std::int32_t> parse_group_ms(std::string_view text) {
  while (text.starts_with(' '))
    text.remove_prefix(1);
  while (text.ends_with(' '))
    text.remove_suffix(1);
  std::int32_t out = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (problem != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return out;
}

/// The value of a config once the `pending` updates are applied.
std::int32_t group_value(const Settings& settings, std::string_view group,
                         const GroupConfigDef& def, const cluster::ConfigUpdates& pending) {
  const std::string key = group_config_key(group, def.name);
  const auto text = pending.contains(key) ? pending.at(key) : settings.group_config(key);
  const auto own = text ? parse_group_ms(*text) : std::nullopt;
  return static_cast<std::int32_t>(
      own ? std::clamp<std::int64_t>(*own, settings.number(def.min), settings.number(def.max))
          : settings.number(def.preset));
}

Result<void> check_group_bounds(const Settings& settings, const GroupConfigDef& def,
                                std::string_view name, std::int64_t value) {
  const bool low = value < settings.number(def.min);
  if (!low && value <= settings.number(def.max)) return {};
  const std::string_view bound = low ? def.min : def.max;
  return fail(Errc::kUsage, fmt::format("{} ({}) must be at {} {} ({})", name, value,
                                        low ? "least" : "most", bound, settings.number(bound)));
}

Result<void> check_heartbeat_fits(std::string_view prefix, std::int64_t heartbeat,
                                  std::int64_t session) {
  if (heartbeat < session) return {};
  return fail(Errc::kUsage, fmt::format("{0}{1} ({2}) must be less than {0}{3} ({4})", prefix,
                                        kGroupHeartbeatInterval.name, heartbeat,
                                        kGroupSessionTimeout.name, session));
}

}  // namespace

ConsumerTimeouts consumer_timeouts(const Settings& settings, std::string_view group) {
  ConsumerTimeouts out{group_value(settings, group, kGroupSessionTimeout, {}),
                       group_value(settings, group, kGroupHeartbeatInterval, {})};
  // Possible after the broker's defaults or bounds have changed; members must not time out.
  if (out.heartbeat_ms >= out.session_ms) out.heartbeat_ms = std::max(out.session_ms / 3, 1);
  return out;
}

std::string group_config_key(std::string_view group, std::string_view name) {
  std::string out = fmt::format("{}/", name);
  for (const char c : group)
    out += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return out;
}

std::set<std::string> configured_groups(const Settings& settings) {
  std::set<std::string> out;
  for (const auto& [key, value] : settings.group_configs()) {
    std::string group;
    for (std::size_t at = key.find('/') + 1; at + 2 <= key.size(); at += 2) {
      unsigned char byte = 0;
      std::from_chars(key.data() + at, key.data() + at + 2, byte, 16);
      group += static_cast<char>(byte);
    }
    out.insert(std::move(group));
  }
  return out;
}

Result<cluster::ConfigUpdates> group_config_updates(const Settings& settings,
                                                    std::string_view group,
                                                    const cluster::ConfigUpdates& updates) {
  cluster::ConfigUpdates out;
  std::size_t bytes = 0;
  for (const auto& [name, text] : updates) {
    const auto* const def = std::ranges::find(kGroupConfigDefs, name, &GroupConfigDef::name);
    if (def == kGroupConfigDefs.end() && !text) continue;
    if (def == kGroupConfigDefs.end())
      return fail(Errc::kUsage,
                  fmt::format("group config '{}' is unknown or not supported; use {} or {}", name,
                              kGroupSessionTimeout.name, kGroupHeartbeatInterval.name));
    const std::string key = group_config_key(group, name);
    out[key] = std::nullopt;
    if (!text) continue;
    const auto value = parse_group_ms(*text);
    if (!value)
      return fail(Errc::kUsage,
                  fmt::format("group config '{}': '{}' is not a 32-bit integer", name, *text));
    TRY(check_group_bounds(settings, *def, name, *value));
    out[key] = std::to_string(*value);
    if (!settings.group_config(key)) bytes += key.size();
  }
  TRY(check_heartbeat_fits("", group_value(settings, group, kGroupHeartbeatInterval, out),
                           group_value(settings, group, kGroupSessionTimeout, out)));
  if (bytes == 0) return out;
  for (const auto& entry : settings.group_configs())
    bytes += entry.first.size();
  if (bytes > kGroupConfigBytesMax)
    return fail(Errc::kUsage,
                fmt::format("group configs are limited to {} MiB", kGroupConfigBytesMax >> 20),
                {"delete those of unused groups"});
  return out;
}

Result<void> validate_group_defaults(const Settings& settings) {
  for (const GroupConfigDef& def : kGroupConfigDefs)
    TRY(check_group_bounds(settings, def, def.preset, settings.number(def.preset)));
  return check_heartbeat_fits("group.", settings.number(kGroupHeartbeatInterval.preset),
                              settings.number(kGroupSessionTimeout.preset));
}

}  // namespace spool::broker
