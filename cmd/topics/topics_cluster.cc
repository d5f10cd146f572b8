/// `spool topics describe --cluster` of a directory: one that is no member of a cluster says so.

#include <map>

#include <fmt/format.h>

#include "backend/directory/dir_owner.h"
#include "backend/directory/server_options.h"
#include "client/local_server.h"
#include "kafka/messages/metadata.h"
#include "quorum/vote_file.h"
#include "store/log_dir.h"
#include "topics/topics_actions.h"

namespace spool {

namespace {

Result<kafka::MetadataResponse> ask_for_all(client::Connection& server) {
  kafka::MetadataRequest all;
  all.topics.reset();
  return server.call<kafka::MetadataResponse>(all);
}

/// How many there are.
struct Partitions {
  std::int64_t all = 0;
  std::int64_t under_replicated = 0;
  std::int64_t offline = 0;

  void count(std::size_t isr, std::size_t replicas, std::int32_t leader) {
    under_replicated += isr < replicas ? 1 : 0;
    offline += leader < 0 ? 1 : 0;
  }
};

/// What a member of a cluster knows of it: all while its server runs.
int describe_member(const TopicsCall& call, const LogEnv& env, const std::string& owner,
                    const quorum::Promise& member, std::size_t topics, Partitions partitions) {
  const auto server = client::connect_local(env.fs, env.root, server_options());
  if (!server) return report_error(server.error());
  std::vector<std::int32_t> nodes{member.node};
  std::optional<std::int32_t> controller;
  if (*server) {
    const auto told = ask_for_all(**server);
    if (!told) return report_error(told.error());
    nodes.clear();
    for (const auto& broker : told->brokers)
      nodes.push_back(broker.node_id);
    controller = told->controller_id;
    topics = told->topics.size();
    partitions = {};
    for (const auto& topic : told->topics)
      for (const auto& p : topic.partitions) {
        ++partitions.all;
        partitions.count(p.isr_nodes.size(), p.replica_nodes.size(), p.leader_id);
      }
  }
  const auto count = static_cast<std::int64_t>(topics);
  if (call.format != TableFormat::kText) {
    const auto known = [&](std::int64_t n) {
      return controller ? Cell(n) : Cell(std::monostate());
    };
    const Table table{{"directory", "kind", "owner", "cluster_id", "nodes", "controller", "topics",
                       "partitions", "under_replicated_partitions", "offline_partitions"},
                      {{env.root, std::string("member"), owner, member.cluster_id, numbers(nodes),
                        known(controller.value_or(0)), count, partitions.all,
                        known(partitions.under_replicated), known(partitions.offline)}}};
    return print_out(format_table(table, call.format));
  }
  const auto known = [&](std::int64_t n) { return controller ? std::to_string(n) : "unknown"; };
  return print_out(
      fmt::format("DIRECTORY: {}  KIND: node {} of a cluster of spool servers\n"
                  "OWNER: {}  CLUSTER: {}  NODES: {}  CONTROLLER: {}\n"
                  "TOPICS: {}  PARTITIONS: {}  UNDER-REPLICATED: {}  OFFLINE: {}\n",
                  env.root, member.node, owner, member.cluster_id, numbers(nodes),
                  known(controller.value_or(0)), count, partitions.all,
                  known(partitions.under_replicated), known(partitions.offline)));
}

}  // namespace

bool tell_replicas(const LogEnv& env, std::vector<TopicInfo>& topics) {
  const auto member = quorum::read_promise(env.fs, env.root);
  if (member && !*member) return true;
  const auto server = client::connect_local(env.fs, env.root, server_options());
  if (!server || !*server) return false;
  const auto told = ask_for_all(**server);
  if (!told) return false;
  std::map<std::string_view, TopicInfo*> by_name;
  for (TopicInfo& topic : topics)
    by_name[topic.name] = &topic;
  for (const auto& topic : told->topics)
    if (const auto at = by_name.find(topic.name.value_or("")); at != by_name.end())
      for (const auto& p : topic.partitions)
        at->second->replicas[PartitionId(p.partition_index)] = {p.replica_nodes, p.isr_nodes,
                                                                p.leader_id, Epoch(p.leader_epoch)};
  return true;
}

int topics_describe_cluster(const TopicsCall& call) {
  if (!call.words.empty())
    return usage_error("topics",
                       Error{Errc::kUsage, 0, "--cluster describes the directory, not topics"});
  const auto store = Store::open(store_options(call.common), call.common.dir);
  if (!store) return report_open_error(store.error(), call.common.dir);
  const LogEnv& env = (*store)->env();
  const auto topics = (*store)->list_topics();
  if (!topics) return report_error(topics.error());
  if (topics->empty())
    if (const auto good = check_log_dir(env.fs, env.root); !good) return report_error(good.error());
  const auto owner = owner_of(env);
  if (!owner) return report_error(owner.error());
  Partitions partitions;
  for (const TopicInfo& t : *topics) {
    partitions.all += static_cast<std::int64_t>(t.partitions.size());
    for (const auto& [id, p] : t.replicas)
      partitions.count(p.isr.size(), p.replicas.size(), p.leader);
  }
  const auto member = quorum::read_promise(env.fs, env.root);
  if (!member) return report_error(member.error());
  if (*member) return describe_member(call, env, *owner, **member, topics->size(), partitions);
  const auto properties = read_file(env.fs, join_path(env.root, "meta.properties"));
  std::string cluster = "none";
  std::string node = "none";
  if (properties) {
    cluster = property(*properties, "cluster.id");
    node = property(*properties, "node.id");
    if (node.empty()) node = property(*properties, "broker.id");
  }
  const auto count = static_cast<std::int64_t>(topics->size());
  if (call.format != TableFormat::kText) {
    const Table table{{"directory", "kind", "owner", "cluster_id", "nodes", "controller", "topics",
                       "partitions", "under_replicated_partitions", "offline_partitions"},
                      {{env.root, std::string(properties ? "kafka" : "spool"), *owner, cluster,
                        node, std::string("none"), count, partitions.all,
                        partitions.under_replicated, partitions.offline}}};
    return print_out(format_table(table, call.format));
  }
  return print_out(
      fmt::format("DIRECTORY: {}  KIND: {}\n"
                  "OWNER: {}  CLUSTER: {}  NODES: {}  CONTROLLER: none\n"
                  "TOPICS: {}  PARTITIONS: {}  UNDER-REPLICATED: {}  OFFLINE: {}\n",
                  env.root,
                  properties ? "a directory that an Apache Kafka broker wrote"
                             : "a directory of spool, which needs no server and is no cluster",
                  *owner, cluster, node, count, partitions.all, partitions.under_replicated,
                  partitions.offline));
}

}  // namespace spool
