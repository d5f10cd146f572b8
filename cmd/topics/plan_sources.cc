#include "topics/plan_sources.h"

#include <algorithm>

#include "log/cluster_member.h"
#include "topics/topics_plan.h"

namespace spool {
namespace {

void locate_in(PlanSource& source, const TopicInfo& topic, const Admin::Partitions& partitions,
               PerPartition<PlanSources::Partition>& out) {
  if (partitions.empty()) return;
  const auto logs = source.admin.describe_partitions(topic, partitions, true);
  const auto one = [&](PartitionId p) -> Result<PlanSources::Partition> {
    TRY(logs);
    TRY_ASSIGN(const PartitionDescription log, logs->at(p));
    if (!log.range) return fail(Errc::kUnreachable, "it has no leader");
    return PlanSources::Partition{&source, *log.range, log.bytes};
  };
  for (const PartitionId p : partitions)
    out.emplace(p, one(p));
}

}  // namespace

PlanSources::PlanSources(TopicsCall& call)
    : call_(call),
      named_{*call.backend, *call.admin, {*call.backend, count_effort(call)}},
      on_node_(call.backend->store() != nullptr && is_cluster_node(call.backend->store()->env())) {}

const MetadataPartition* PlanSources::replicas(const TopicInfo& topic, PartitionId partition) {
  if (!on_node_) return nullptr;
  if (!node_) node_ = call_.admin->describe_cluster().value_or(ClusterDescription());
  const auto found = std::ranges::find(node_->topics, topic.name, &TopicInfo::name);
  if (found == node_->topics.end() || !found->replicas.contains(partition)) return nullptr;
  return &found->replicas.at(partition);
}

Result<void> PlanSources::check_replica(const TopicInfo& topic, PartitionId partition) {
  if (!on_node_) return {};
  if (const MetadataPartition* const state = replicas(topic, partition)) {
    const auto is_this = [&](std::int32_t id) { return std::to_string(id) == node_->node; };
    if (std::ranges::any_of(state->isr, is_this)) return {};
    return fail(Errc::kNotFound, "this node has no in-sync replica");
  }
  Store& store = *call_.backend->store();
  if (store.env().fs.stat(store.place(topic, partition).dir)) return {};
  return fail(Errc::kNotFound, "only other nodes can have its records",
              {"use -b to count on the cluster"});
}

/// The replicas of a tiered partition differ in what they still have on disk.
bool PlanSources::needs_leader(const TopicInfo& topic, PartitionId partition) {
  const MetadataPartition* const state = replicas(topic, partition);
  return state != nullptr && std::to_string(state->leader) != node_->node &&
         (topic.config.remote_storage() || !check_replica(topic, partition));
}

Result<TopicInfo> PlanSources::find_in_cluster(const std::string& topic) {
  if (!cluster_) {
    Endpoint endpoint = call_.endpoint;
    const auto routed = endpoint.follow_leaders({.read = {topic}, .reads_leaders = true});
    if (!endpoint.cluster)
      return fail(Errc::kUnreachable,
                  "this node has no in-sync replica, and its cluster cannot be read",
                  routed ? Hints() : routed.error().hints);
    TRY_ASSIGN(cluster_backend_, endpoint.open(Intent::kRead));
    TRY_ASSIGN(cluster_admin_, cluster_backend_->admin());
    cluster_.emplace(
        PlanSource{*cluster_backend_, *cluster_admin_, {*cluster_backend_, count_effort(call_)}});
  }
  return cluster_admin_->find_topic(topic);
}

PerPartition<PlanSources::Partition> PlanSources::locate(const TopicInfo& topic) {
  PerPartition<Partition> out;
  Admin::Partitions here;
  Admin::Partitions elsewhere;
  std::optional<Result<TopicInfo>> in_cluster;
  for (const PartitionId p : topic.partitions) {
    const bool remote = needs_leader(topic, p);
    if (remote && !in_cluster) in_cluster.emplace(find_in_cluster(topic.name));
    if (remote && *in_cluster) {
      elsewhere.push_back(p);
    } else if (const auto replica = check_replica(topic, p)) {
      here.push_back(p);
    } else {
      out.emplace(p, fail(remote ? in_cluster->error() : replica.error()));
    }
  }
  locate_in(named_, topic, here, out);
  if (!elsewhere.empty()) locate_in(*cluster_, **in_cluster, elsewhere, out);
  return out;
}

}  // namespace spool
