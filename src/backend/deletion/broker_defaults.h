#pragma once
/// The retention that a broker gives a topic which does not set its own.

#include <optional>
#include <string>

#include "backend/backend.h"
#include "store/topic_config.h"

namespace spool {

/// cleanup.policy, retention.bytes and retention.ms, as far as the broker reveals them; nullopt for
/// a directory without a running broker.
[[nodiscard]] Result<std::optional<TopicConfig>> broker_retention_defaults(
    Backend& backend, const std::string& topic);

}  // namespace spool
