#include "broker/config/security_configs.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "broker/config/settings.h"
#include "security/config_defs.h"

namespace spool::broker {

std::vector<kafka::DescribeConfigsResponse::Config> describe_security_configs(
    const security::SecurityConfig& config, bool authorizer, bool synonyms, bool documentation) {
  std::vector<kafka::DescribeConfigsResponse::Config> out;
  const auto add = [&](std::string_view name, const security::ConfigDef& def) {
    auto& row = out.emplace_back();
    row.name = name;
    row.read_only = true;
    row.config_type = static_cast<std::int8_t>(def.type);
    row.is_sensitive = def.type == security::ConfigDef::Type::kPassword;
    row.documentation = documentation ? std::optional(def.documentation) : std::nullopt;
    const auto add_synonym = [&](std::string_view synonym) {
      if (const auto at = config.configs.find(synonym); at != config.configs.end())
        row.synonyms.push_back(
            {synonym, row.is_sensitive ? std::nullopt : std::optional<std::string_view>(at->second),
             static_cast<std::int8_t>(ConfigSource::kStart)});
    };
    if (name == "authorizer.class.name" && authorizer) {
      row.synonyms.push_back({name, def.choices, static_cast<std::int8_t>(ConfigSource::kStart)});
    } else {
      add_synonym(name);
    }
    if (name != def.name) add_synonym(def.name);
    constexpr auto kPreset = static_cast<std::int8_t>(ConfigSource::kDefault);
    if (def.preset.data() != nullptr) row.synonyms.push_back({def.name, def.preset, kPreset});
    row.value = row.synonyms.empty() ? std::nullopt : row.synonyms.front().value;
    row.config_source = row.synonyms.empty() ? kPreset : row.synonyms.front().source;
    if (!synonyms) row.synonyms.clear();
  };
  for (const security::ConfigDef& def : security::config_defs())
    add(def.name, def);
  for (const auto& [name, value] : config.configs)
    if (const auto parsed = security::parse_config_name(name); !parsed.listener.empty())
      add(name, *parsed.def);
  return out;
}

Result<std::string> listener_to_reload(const std::vector<security::ListenerConfig>& listeners,
                                       std::string_view name, std::string_view value) {
  const security::ConfigName parsed = security::parse_config_name(name);
  if (parsed.def == nullptr || parsed.listener.empty() || !name.ends_with("store.location"))
    return std::string();
  const auto at = std::ranges::find(listeners, parsed.listener, &security::ListenerConfig::name);
  if (at == listeners.end() || !at->tls)
    return fail(Errc::kUsage, fmt::format("broker config '{}': there is no TLS listener named {}",
                                          name, parsed.listener));
  const std::string& path =
      name.ends_with("keystore.location") ? at->tls->keystore : at->tls->truststore;
  if (path.empty() || path != value)
    return fail(
        Errc::kUsage,
        fmt::format("broker config '{}' can only be set to its current path, to reload the file",
                    name),
        {"a new path needs a restart"});
  return parsed.listener;
}

}  // namespace spool::broker
