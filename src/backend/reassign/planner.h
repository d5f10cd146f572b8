#pragma once
/// Chooses the replicas of partitions. Deterministic, and without I/O.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"

namespace spool::reassign {

using Node = std::int32_t;
/// The first is the preferred leader.
using Replicas = std::vector<Node>;
/// The live nodes. A node with an empty rack shares it with no other.
using Racks = std::map<Node, std::string>;

struct Placement {
  std::string topic;
  std::int32_t partition = 0;
  Replicas replicas;
  Replicas in_sync;
};

struct Goal {
  std::optional<std::size_t> replication_factor = {};
  std::set<Node> drain = {};
  bool spread_replicas = false;
  bool spread_leaders = false;
};

/// The new replicas of each of `partitions`. Distinct racks come before even replica counts, and
/// `other_load`, each node's replicas of other partitions, breaks ties. Without `spread_replicas`
/// only missing replicas are copied. A node that is down gets no new replicas.
///
/// Planning again from the result changes nothing. Errc::kUsage if there are too few nodes.
[[nodiscard]] Result<std::vector<Replicas>> plan(const Racks& racks,
                                                 const std::vector<Placement>& partitions,
                                                 const Goal& goal,
                                                 const std::map<Node, int>& other_load = {});

[[nodiscard]] bool holds(const Replicas& replicas, Node node);
[[nodiscard]] Replicas without(Replicas replicas, const Replicas& removed);

}  // namespace spool::reassign
