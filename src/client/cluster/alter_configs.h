#pragma once
/// Single configs of a topic, by our own messages: librdkafka 2.0 only knows how to replace all of
/// them.

#include <string>
#include <utility>
#include <vector>

#include "client/cluster/admin_channel.h"

namespace spool::remote {

/// Sets and resets configs of a topic, and leaves the others. `try_only`: the cluster says whether
/// it would. Errc::kUnsupported on a cluster with TLS or logins.
[[nodiscard]] Result<void> alter_topic_configs(
    AdminChannel& channel, const std::string& topic,
    const std::vector<std::pair<std::string, std::string>>& set,
    const std::vector<std::string>& erase, bool try_only);

}  // namespace spool::remote
