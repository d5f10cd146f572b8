#pragma once
/// The configs of a broker under Kafka's names: what each does here, its type, bounds and default.
/// Most are defaults of a topic's config, for topics that say nothing themselves.

#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "store/topic_config.h"

namespace spool::broker {

/// What setting a config does here.
enum class BrokerConfigUse : std::uint8_t {
  kServer,  ///< does what it does in Kafka
  kTopic,   ///< the default of a topic's config
  kFixed,   ///< has one value here, which may be said; another one is refused
};

struct BrokerConfigDef {
  std::string_view name;
  ConfigType type = ConfigType::kString;
  std::string_view preset{};  ///< the default as text; data() is null where there is none
  BrokerConfigUse use = BrokerConfigUse::kServer;
  bool dynamic = false;      ///< may be changed while the broker runs
  std::string_view topic{};  ///< with kTopic: the topic's config
  std::int64_t unit = 1;     ///< with kTopic: what a number is multiplied by, as hours are
  std::int64_t min = std::numeric_limits<std::int64_t>::min();
  std::int64_t max = std::numeric_limits<std::int64_t>::max();
  std::string_view choices{};  ///< of a string or of list entries, separated by commas
};

/// By name.
[[nodiscard]] std::span<const BrokerConfigDef> broker_config_defs();
/// nullptr where the name is none of them.
[[nodiscard]] const BrokerConfigDef* find_broker_config(std::string_view name);

/// Configs that tune what this broker does not have: thread pools, socket buffers, replication and
/// the quorum of controllers. They may stand in a file, and do nothing. A few of these names are
/// defined too: they take effect at startup, and only a dynamic change does nothing.
[[nodiscard]] bool is_idle_broker_config(std::string_view name);
/// Their names, and prefixes that end with a dot.
[[nodiscard]] std::span<const std::string_view> idle_broker_configs();

/// Errc::kUsage, naming the config.
[[nodiscard]] Result<void> validate_broker_config(const BrokerConfigDef& def,
                                                  std::string_view value);

/// The configs that say the same, the one that wins first: log.retention.ms, .minutes, .hours.
[[nodiscard]] std::vector<std::string_view> broker_config_names(std::string_view name);

/// What a config of a topic or a broker is for, in a sentence; empty for an unknown name.
[[nodiscard]] std::string_view config_text(std::string_view name);
/// Why a topic or broker config that is validated and stored has no effect; empty if it has one.
[[nodiscard]] std::string_view no_effect_reason(std::string_view name);
/// A warning for each config that is set in `config` and has no effect.
[[nodiscard]] std::vector<std::string> no_effect_warnings(const TopicConfig& config, bool tiered);

/// The entries of a comma-separated value, in lower case. Kafka's class names for the built-in
/// assignors become "uniform" and "range".
[[nodiscard]] std::vector<std::string> config_entries(std::string_view value);

}  // namespace spool::broker
