#include "serve/unknown_configs.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <vector>

#include <fmt/format.h>

#include "base/nearest.h"
#include "base/properties.h"
#include "broker/config/broker_config.h"
#include "security/config_defs.h"

namespace spool {
namespace {

constexpr auto kCriticalConfigWords = std::to_array<std::string_view>(
    {"SSL", "SASL", "AUTH", "ACL", "SECURITY", "PRINCIPAL", "TOKEN", "POLICY", "LISTENER",
     "RETENTION", "CLEANUP", "FLUSH", "INSYNC"});

/// How the names of real configs begin that only resemble those of spool.
constexpr auto kLookalikeConfigs = std::to_array<std::string_view>(
    {"advertised.host.name", "advertised.port", "confluent.", "group.share.", "group.streams.",
     "remote.", "share.", "unclean.leader.election.interval.ms"});

std::vector<std::string_view> supported_configs() {
  std::vector<std::string_view> out;
  for (const broker::BrokerConfigDef& def : broker::broker_config_defs())
    out.emplace_back(def.name);
  for (const security::ConfigDef& def : security::config_defs())
    out.emplace_back(def.name);
  out.insert(out.end(), {"broker.session.timeout.ms", "replica.lag.time.max.ms", "node.id",
                         "broker.id", "log.dirs"});
  return out;
}

/// The known name that was probably meant, or empty.
std::string intended_config(const std::string& name) {
  if (std::ranges::any_of(kLookalikeConfigs, [&](auto start) { return name.starts_with(start); }))
    return {};
  if (const TopicConfigDef* const topic = find_topic_config(name);
      topic != nullptr && !topic->broker_name.empty())
    return std::string(topic->broker_name);
  Nearest nearest(name);
  for (const std::string_view known : supported_configs())
    nearest.offer(known);
  // Kafka has many relatives of these, so only a typing error counts.
  for (const std::string_view idle : broker::idle_broker_configs())
    if (!idle.ends_with('.') && edit_distance(name, idle) <= 2) nearest.offer(idle);
  return nearest.name();
}

}  // namespace

bool may_ignore_config(const std::string& name) {
  const std::string upper = security::upper_case(name);
  const auto has = [&](std::string_view word) { return upper.find(word) != std::string::npos; };
  return resembles_property(name) && std::ranges::none_of(kCriticalConfigWords, has) &&
         intended_config(name).empty();
}

Error unknown_broker_config(const std::string& name) {
  const std::string meant = intended_config(name);
  return {Errc::kUsage, 0,
          fmt::format("broker config '{}' is unknown or not supported{}", name,
                      meant.empty() ? "" : fmt::format(" (did you mean '{}'?)", meant))};
}

std::string withheld_config_message(std::string name) {
  constexpr std::string_view kVariablePrefix = "KAFKA_";
  if (name.starts_with(kVariablePrefix)) name.erase(0, kVariablePrefix.size());
  for (char& c : name)
    c = c == '_' || c == '-' ? '.' : static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const std::string meant =
      std::ranges::count(supported_configs(), name) > 0 ? name : intended_config(name);
  if (meant.empty() || edit_distance(name, meant) > 2) return std::string(kWithheldName);
  return fmt::format("unknown property (did you mean '{}'?)", meant);
}

}  // namespace spool
