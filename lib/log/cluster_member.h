#pragma once
/// Tells the log directory of a cluster node from a standalone one.

#include "log/place.h"

namespace spool {

[[nodiscard]] inline bool is_cluster_node(const LogEnv& env) {
  return env.fs.stat(join_path(env.root, "spool.quorum")).has_value();
}

/// In a cluster only the controller assigns leader epochs, even to a partition with one replica.
[[nodiscard]] inline bool in_cluster(const LogEnv& env, const PartitionPlace& place) {
  return place.replicated || is_cluster_node(env);
}

}  // namespace spool
