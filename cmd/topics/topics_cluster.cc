/// `spool topics describe --cluster`.

#include <fmt/format.h>

#include "cli/console.h"
#include "engine/backup/single_copies.h"
#include "topics/topics_actions.h"

namespace spool {
namespace {

/// A keyword for programs and a phrase for people.
std::pair<std::string, std::string> cluster_kind(const ClusterDescription& cluster) {
  using enum ClusterDescription::Kind;
  if (cluster.kind == kSpool)
    return {"spool", "a directory of spool, which needs no server and is no cluster"};
  if (cluster.kind == kKafka) return {"kafka", "a directory that an Apache Kafka broker wrote"};
  if (cluster.kind == kMember)
    return {"member", fmt::format("node {} of a cluster of spool servers", cluster.node)};
  return {"cluster", ""};
}

}  // namespace

void report_single_copies(const TopicsCall& call) {
  if (!call.endpoint.cluster)
    backup::report_single_copies(store_options(call.engine), call.engine.dir, console());
}

Result<int> topics_describe_cluster(TopicsCall& call) {
  if (!call.words.empty())
    return fail(Errc::kUsage, "--cluster describes the directory or the cluster, not topics");
  TRY(call.open(Intent::kRead));
  TRY_ASSIGN(const ClusterDescription cluster, call.admin->describe_cluster());
  std::int64_t partitions = 0;
  std::int64_t under_replicated = 0;
  std::int64_t offline = 0;
  for (const TopicInfo& topic : cluster.topics) {
    partitions += std::ssize(topic.partitions);
    for (const auto& [id, p] : topic.replicas) {
      under_replicated += p.isr.size() < p.replicas.size() ? 1 : 0;
      offline += p.leader < 0 ? 1 : 0;
    }
  }
  std::vector<std::int32_t> ids;
  std::string addresses;
  for (const auto& [id, address] : cluster.nodes) {
    ids.push_back(id);
    if (!cluster.directory) addresses += fmt::format("NODE: {}  ADDRESS: {}\n", id, address);
  }
  const std::string nodes = ids.empty() ? cluster.node : numbers(ids);
  // A node whose broker is stopped does not know the state of its cluster.
  const bool known = cluster.kind != ClusterDescription::Kind::kMember || cluster.controller;
  const auto as_cell = [&](std::optional<std::int64_t> n) {
    return !known ? Cell(std::monostate()) : n ? Cell(*n) : Cell(std::string("none"));
  };
  const auto as_text = [&](std::optional<std::int64_t> n) {
    return !known ? "unknown" : n ? std::to_string(*n) : "none";
  };
  const auto [kind, phrase] = cluster_kind(cluster);
  std::string text;
  if (cluster.directory)
    text = fmt::format("DIRECTORY: {}  KIND: {}\nOWNER: {}  ", *cluster.directory, phrase,
                       *cluster.owner);
  text += fmt::format(
      "CLUSTER: {}  NODES: {}  CONTROLLER: {}\n"
      "TOPICS: {}  PARTITIONS: {}  UNDER-REPLICATED: {}  OFFLINE: {}\n{}",
      cluster.id, nodes, as_text(cluster.controller), cluster.topics.size(), partitions,
      as_text(under_replicated), as_text(offline), addresses);
  const Table table{{"directory", "kind", "owner", "cluster_id", "nodes", "controller", "topics",
                     "partitions", "under_replicated_partitions", "offline_partitions"},
                    {{cell_or_null(cluster.directory), kind, cell_or_null(cluster.owner),
                      cluster.id, nodes, as_cell(cluster.controller), std::ssize(cluster.topics),
                      partitions, as_cell(under_replicated), as_cell(offline)}}};
  const int printed = call.print(text, table);
  report_single_copies(call);
  return printed;
}

}  // namespace spool
