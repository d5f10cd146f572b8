#pragma once
/// The configs that a broker gives a topic which does not set its own.

#include <optional>
#include <string>

#include "backend/admin.h"
#include "backend/backend.h"
#include "store/topic_config.h"

namespace spool {

/// As far as the broker reveals them; nullopt for a directory without a running broker.
[[nodiscard]] Result<std::optional<TopicConfig>> broker_topic_defaults(Backend& backend,
                                                                       const std::string& topic);

/// As the running broker of a directory has them; nullopt if there is none, and for a cluster.
[[nodiscard]] Result<std::optional<EffectiveConfigs>> served_configs(Backend& backend,
                                                                     const std::string& topic);

}  // namespace spool
