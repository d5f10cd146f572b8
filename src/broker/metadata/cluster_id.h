#pragma once
/// The cluster id of a standalone broker.

#include <string>

#include "base/result.h"
#include "log/place.h"

namespace spool::broker {

/// The id in Kafka's `meta.properties`, or else in `spool.cluster-id`, which the first call
/// creates. The caller must own the directory. Errc::kCorrupt if `spool.cluster-id` is damaged.
[[nodiscard]] Result<std::string> standalone_cluster_id(const LogEnv& env);

}  // namespace spool::broker
