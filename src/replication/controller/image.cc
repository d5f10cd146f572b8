#include "replication/controller/image.h"

#include <fmt/format.h>

#include "replication/controller/pack.h"

namespace spool::cluster {

namespace {

constexpr char kVersion = 1;

std::shared_ptr<const Image::Configs> updated_configs(Image::Configs configs,
                                                      const Change& change) {
  for (const Change::Config& c : change.configs) {
    if (c.value) {
      configs[{c.node, c.name}] = *c.value;
    } else {
      configs.erase({c.node, c.name});
    }
  }
  return std::make_shared<const Image::Configs>(std::move(configs));
}

}  // namespace

std::string encode(const Change& change) {
  return kVersion + pack(change);
}

Result<Change> decode_change(std::string_view text) {
  if (!text.empty() && text.front() > kVersion)
    return fail(
        Errc::kUnsupported,
        fmt::format(
            "the cluster metadata has format version {}, but this spool supports version {}",
            static_cast<int>(text.front()), static_cast<int>(kVersion)),
        {"upgrade this node"});
  auto change =
      text.empty() || text.front() != kVersion ? std::nullopt : unpack<Change>(text.substr(1));
  if (!change) return fail(Errc::kCorrupt, "cannot decode the cluster metadata");
  return *std::move(change);
}

const Node* Image::node(NodeId id) const {
  const auto at = nodes_.find(id);
  return at == nodes_.end() ? nullptr : &at->second;
}

Image::TopicPtr Image::topic(std::string_view name) const {
  const auto at = by_name_.find(name);
  return at == by_name_.end() ? nullptr : at->second;
}

Image::TopicPtr Image::topic(const Uuid& id) const {
  const auto at = by_id_.find(id);
  return at == by_id_.end() ? nullptr : at->second;
}

const PartitionState* Image::partition(const Uuid& id, std::int32_t number) const {
  const auto at = by_id_.find(id);
  if (at == by_id_.end() || number < 0) return nullptr;
  const auto& all = at->second->partitions;
  return static_cast<std::size_t>(number) < all.size() ? &all[static_cast<std::size_t>(number)]
                                                       : nullptr;
}

void Image::put(TopicPtr topic) {
  by_name_[topic->name] = topic;
  by_id_[topic->id] = std::move(topic);
}

bool Image::apply(const Change& change) {
  if (change.after != version_) return false;
  ++version_;
  for (const NodeId id : change.nodes_gone)
    nodes_.erase(id);
  for (const Node& node : change.nodes)
    nodes_[node.id] = node;
  for (const Uuid& id : change.topics_gone) {
    const auto at = by_id_.find(id);
    if (at == by_id_.end()) continue;
    by_name_.erase(at->second->name);
    by_id_.erase(at);
  }
  for (const TopicState& topic : change.topics)
    put(std::make_shared<const TopicState>(topic));
  std::shared_ptr<TopicState> copy;  // of the topic whose partitions come now
  for (const Change::Partition& p : change.partitions) {
    if (!copy || copy->id != p.topic) {
      if (copy) put(std::move(copy));
      const TopicPtr now = topic(p.topic);
      if (!now) continue;
      copy = std::make_shared<TopicState>(*now);
    }
    if (p.number >= 0 && static_cast<std::size_t>(p.number) < copy->partitions.size())
      copy->partitions[static_cast<std::size_t>(p.number)] = p.state;
  }
  if (copy) put(std::move(copy));
  if (!change.configs.empty()) configs_ = updated_configs(*configs_, change);
  if (change.next_producer_id) next_producer_id_ = *change.next_producer_id;
  return true;
}

/// The change that makes it from nothing.
std::string Image::snapshot() const {
  Change all;
  all.after = version_;
  for (const auto& [id, node] : nodes_)
    all.nodes.push_back(node);
  for (const auto& [name, topic] : by_name_)
    all.topics.push_back(*topic);
  for (const auto& [key, value] : *configs_)
    all.configs.push_back({key.first, key.second, value});
  all.next_producer_id = next_producer_id_;
  return encode(all);
}

Result<Image> Image::restore(std::string_view snapshot) {
  TRY_ASSIGN(Change all, decode_change(snapshot));
  const std::int64_t version = std::exchange(all.after, 0);
  Image out;
  out.apply(all);
  out.version_ = version;
  return out;
}

}  // namespace spool::cluster
