#pragma once
/// Asks spool's broker for the restores of topics. Other brokers get no request.

#include "backend/backend.h"
#include "store/restores.h"

namespace spool {
namespace remote {
class Session;
}

/// One try.
[[nodiscard]] Result<Restores> ask_restores(remote::Session& session, const std::string& topic);
/// Of the topics that a command is about to read, in a directory or on a cluster.
[[nodiscard]] Result<RestoresByTopic> restores_of(Backend& source,
                                                  const std::vector<TopicInfo>& topics);
/// The same while it reads, as far as the broker answers. Empty unless a fetcher has reconnected
/// since the last call.
[[nodiscard]] RestoresByTopic restores_after_reconnect(Backend& source,
                                                       const std::vector<TopicInfo>& topics);

}  // namespace spool
