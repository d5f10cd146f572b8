#pragma once
/// The restores of topics that a command reads, in a directory or on spool's broker.

#include "backend/backend.h"
#include "store/restores.h"

namespace spool {

/// Before it reads.
[[nodiscard]] Result<RestoresByTopic> restores_of(Backend& source,
                                                  const std::vector<TopicInfo>& topics);
/// While it reads, as far as the broker answers. Empty unless a fetcher has reconnected since the
/// last call.
[[nodiscard]] RestoresByTopic restores_after_reconnect(Backend& source,
                                                       const std::vector<TopicInfo>& topics);

}  // namespace spool
