#pragma once
/// How much of a command's work the running cluster node of a directory can do by itself.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backend/node_needs.h"
#include "io/fs.h"
#include "log/place.h"
#include "net/listener.h"

namespace spool {

struct NodeView {
  std::string cluster_id;
  std::vector<net::Address> brokers;    ///< this node's address is the first, unless it is stopped
  std::string protocol = "PLAINTEXT";   ///< of the first, as far as it is known
  std::optional<std::int32_t> stopped;  ///< this node's ID, if it is
  /// Whether other nodes have a part in the command, or can get one by an election.
  bool shared = false;
  /// What this node cannot do at the moment, as a sentence; empty if nothing is known.
  std::string obstacle;
  /// The partitions of the topics in NodeNeeds::read of which this node is not a replica.
  std::set<std::pair<std::string, std::int32_t>> not_replicated;
  std::set<std::string> single_copies;  ///< topics with a partition that has one replica
};

/// nullopt unless a cluster node runs on the directory and answers this user.
[[nodiscard]] std::optional<NodeView> view_node(Fs& fs, const std::string& root,
                                                const NodeNeeds& needs);

/// The other nodes, for a command that writes or uses a group while this one is stopped or
/// starting.
[[nodiscard]] std::optional<NodeView> view_stopped_node(Fs& fs, const std::string& root,
                                                        const NodeNeeds& needs);
/// For a command that reads the directory's files: warns if they belong to a stopped node, whose
/// cluster may have moved on. At most once in a process.
void warn_if_node_stopped(const LogEnv& env);
/// Whether what the node knows of the others is current.
[[nodiscard]] bool node_has_quorum(Fs& fs, const std::string& root);

/// Both by partition name.
struct SyncedReplicas {
  std::map<std::string, std::string> epochs;
  std::map<std::string, std::int64_t> watermarks;
};
/// Errc::kConflict unless the node is in sync for every partition of its cluster.
[[nodiscard]] Result<SyncedReplicas> ask_replicas(const LogEnv& env);

/// Whether a client without TLS or a login reaches the cluster, and has the rights for `needs`.
/// Errc::kConflict if that takes a partition which only the stopped node has.
[[nodiscard]] Result<void> check_anonymous_access(const NodeView& node, const NodeNeeds& needs);

}  // namespace spool
