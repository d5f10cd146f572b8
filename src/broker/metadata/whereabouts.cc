#include "broker/metadata/whereabouts.h"

#include <algorithm>

#include "broker/listeners.h"

namespace spool::broker {

namespace {

/// A client whose connection to a leader ends asks where the leader is, and is quicker than we are
/// to agree on another one: it would be told the old one, and ask again after more than a second.
constexpr std::int64_t kHearMs = 5;
constexpr std::int64_t kMetadataWaitMs = 1000;
/// A node that has just begun knows topics, and how many partitions they have, from the time before
/// it was away. Clients would keep to that for minutes.
constexpr std::int64_t kCatchUpMs = 5000;

bool may_know_better_soon(const ClusterNode& cluster, std::int64_t waited_ms) {
  if (cluster.mourns() && waited_ms < kMetadataWaitMs) return true;
  // Where nobody leads the quorum it can take for ever.
  const bool led = cluster.controller() != cluster::kNobody;
  return !cluster.up_to_date() && waited_ms < (led ? kCatchUpMs : kMetadataWaitMs);
}

void wait_until_agreed(const Context& context, const std::function<void()>& then,
                       std::int64_t waited_ms) {
  context.connection->loop().after(kHearMs, [context, then, waited_ms] {
    if (!may_know_better_soon(*context.broker.cluster(), waited_ms)) return then();
    wait_until_agreed(context, then, waited_ms + kHearMs);
  });
}

}  // namespace

void when_agreed(const Context& context, std::function<void()> then) {
  if (context.broker.cluster() == nullptr) return then();
  context.connection->loop().post(
      [context, then = std::move(then)] { wait_until_agreed(context, then, 0); });
}

Whereabouts::Whereabouts(const Context& context)
    : broker_(context.broker),
      image_(broker_.cluster() != nullptr ? broker_.cluster()->image() : nullptr),
      address_(broker_.listeners().advertised(*context.connection)) {
  if (!image_) {
    cluster_id_ = broker_.cluster_id();
    controller_ = broker_.options().node_id;
    nodes_.push_back({controller_, address_.host, address_.port, std::nullopt});
    const ConfigValues& configs = broker_.options().configs;
    if (const auto rack = configs.find("broker.rack");
        rack != configs.end() && !rack->second.empty())
      nodes_.back().rack = rack->second;
    return;
  }
  cluster_id_ = broker_.cluster()->cluster_id();
  controller_ = broker_.cluster()->controller();
  const auto& listener = broker_.listeners().config(context.connection->listener());
  for (const auto& [id, node] : image_->nodes()) {
    if (node.fenced && !broker_.cluster()->left_lately(id)) continue;
    const auto endpoint =
        listener.address.local
            ? cluster::Endpoint{{}, {}, node.host, node.port}
            : cluster::find_endpoint(*image_, node, listener.name, listener.protocol());
    if (!endpoint) {
      unreachable_.push_back(id);
      continue;
    }
    Node& out = nodes_.emplace_back(Node{id, endpoint->host, endpoint->port, std::nullopt});
    if (!node.rack.empty()) out.rack = node.rack;
  }
  // Clients need somebody to ask again.
  if (nodes_.empty())
    nodes_.push_back({broker_.cluster()->me(), address_.host, address_.port, std::nullopt});
  // Each node passes on what the controller decides. A client that is told of none, or of one that
  // is not among the nodes, asks nobody, and some look again after minutes only.
  if (node(controller_) == nullptr)
    controller_ =
        node(broker_.cluster()->me()) != nullptr ? broker_.cluster()->me() : nodes_.front().id;
}

const Whereabouts::Node* Whereabouts::node(std::int32_t id) const {
  const auto at =
      std::find_if(nodes_.begin(), nodes_.end(), [id](const Node& n) { return n.id == id; });
  return at == nodes_.end() ? nullptr : &*at;
}

cluster::PartitionState Whereabouts::partition(const Topic& topic, PartitionId number) const {
  const std::int32_t me = broker_.options().node_id;
  if (image_) {
    const auto* const state =
        topic.info.id ? image_->partition(*topic.info.id, number.value()) : nullptr;
    cluster::PartitionState out = state != nullptr ? *state : cluster::PartitionState();
    if (out.leader == me && !broker_.cluster()->sure()) out.leader = cluster::kNobody;
    if (cluster::contains(unreachable_, out.leader)) out.leader = cluster::kNobody;
    return out;
  }
  cluster::PartitionState out;
  out.leader = me;
  out.replicas = out.isr = {me};
  const auto partition = topic.partition(number.value());
  out.leader_epoch = partition->is_open() ? partition->bounds().epoch.value() : 0;
  return out;
}

std::vector<std::int32_t> Whereabouts::offline(const cluster::PartitionState& state) const {
  std::vector<std::int32_t> out;
  for (const std::int32_t id : state.replicas)
    if (node(id) == nullptr) out.push_back(id);
  return out;
}

const Whereabouts::Node* Whereabouts::coordinator(std::string_view topic) const {
  if (!image_) return &nodes_.front();
  const auto state = image_->topic(topic);
  return state ? node(state->partitions.front().leader) : nullptr;
}

}  // namespace spool::broker
