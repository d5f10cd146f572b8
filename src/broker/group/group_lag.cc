#include "broker/group/group_lag.h"

#include <algorithm>
#include <future>

#include "broker/broker.h"
#include "broker/group/consumer_records.h"
#include "broker/replication/cluster_node.h"
#include "group/unread_loss.h"
#include "replication/controller/pack.h"

namespace spool::broker {

namespace {

constexpr std::int64_t kLeaderOffsetsMs = 1000;

using LeaderOffsets = std::vector<std::optional<ReadableOffsets>>;
using OffsetsByPartition = std::map<TopicPartition, std::optional<ReadableOffsets>>;

const cluster::PartitionState* state_by_name(const cluster::Image& image,
                                             const TopicPartition& at) {
  const auto topic = image.topic(at.topic);
  return topic ? image.partition(topic->id, at.partition.value()) : nullptr;
}

/// The first node that is in sync for both the partition and the group's offsets, or else the
/// coordinator.
NodeId lag_reporter(const cluster::Image& image, const std::string& group,
                    const TopicPartition& at) {
  const auto topic = image.topic(kOffsetsTopic);
  const cluster::PartitionState* const records = state_by_name(image, at);
  if (!topic || records == nullptr) return cluster::kNobody;
  const auto count = static_cast<std::int32_t>(topic->partitions.size());
  const auto& offsets = *image.partition(topic->id, offsets_partition(group, count).value());
  const auto both = std::ranges::find_first_of(records->isr, offsets.isr);
  return both == records->isr.end() ? offsets.leader : *both;
}

std::set<TopicPartition> committed_or_assigned(Broker& broker, const GroupRecord& group) {
  std::set<TopicPartition> out;
  for (const auto& [at, value] : group.offsets)
    out.insert(at);
  if (group.classic && group.classic->protocol_type == "consumer")
    for (const GroupMemberValue& member : group.classic->members)
      if (const auto topics = decode_assignment(member.assignment))
        for (const AssignedTopic& topic : *topics)
          for (const PartitionId p : topic.partitions)
            out.insert({topic.topic, p});
  if (const auto consumers = read_consumer_group(group).value_or(std::nullopt))
    for (const auto& [name, member] : consumers->members)
      for (const auto& [id, partitions] : member.current.assigned)
        if (const TopicPtr topic = broker.topics().find(id))
          for (const std::int32_t p : partitions)
            out.insert({topic->info.name, PartitionId(p)});
  return out;
}

std::optional<ReadableOffsets> offsets_if_open(const TopicPtr& topic, std::int32_t number) {
  const auto partition = topic ? topic->partition(number) : nullptr;
  if (!partition || !partition->knows_log()) return std::nullopt;
  const Bounds bounds = partition->bounds();
  return ReadableOffsets{bounds.start, bounds.end};
}

/// Overwrites the entries for which another node leads and answers.
void ask_leaders_for_offsets(ClusterNode& node, const cluster::Image& image,
                             OffsetsByPartition& offsets) {
  struct Call {
    std::vector<cluster::PartitionKey> keys;
    std::vector<std::optional<ReadableOffsets>*> entries;
    std::future<std::string> answer;
  };
  std::map<NodeId, Call> calls;
  for (auto& [at, entry] : offsets) {
    const NodeId leader = state_by_name(image, at)->leader;
    if (leader == cluster::kNobody || leader == node.me()) continue;
    calls[leader].keys.push_back({image.topic(at.topic)->id, at.partition.value()});
    calls[leader].entries.push_back(&entry);
  }
  for (auto& [leader, call] : calls) {
    const auto answer = std::make_shared<std::promise<std::string>>();
    call.answer = answer->get_future();
    node.forward(leader, std::string(kLeaderOffsetsTag) + cluster::pack(call.keys),
                 kLeaderOffsetsMs,
                 [answer](const Result<std::string>& got) { answer->set_value(got.value_or("")); });
  }
  for (auto& [leader, call] : calls) {
    const auto told = cluster::unpack<LeaderOffsets>(call.answer.get());
    if (!told || told->size() != call.entries.size()) continue;
    for (std::size_t i = 0; i < told->size(); ++i)
      if ((*told)[i]) *call.entries[i] = (*told)[i];
  }
}

}  // namespace

std::string answer_leader_offsets(Broker& broker, std::string_view request) {
  LeaderOffsets out;
  request.remove_prefix(kLeaderOffsetsTag.size());
  if (const auto keys = cluster::unpack<std::vector<cluster::PartitionKey>>(request))
    for (const cluster::PartitionKey& key : *keys)
      out.push_back(offsets_if_open(broker.topics().find(key.topic), key.number));
  return cluster::pack(out);
}

Result<std::vector<GroupLag>> read_group_lags(Broker& broker, const StoredOffsets& stored) {
  TRY_ASSIGN(const auto groups, broker.offsets().groups());
  ClusterNode* const node = broker.cluster();
  const ClusterNode::ImagePtr image = node != nullptr ? node->image() : nullptr;
  struct Candidate {
    GroupLag row;
    bool shown_if_empty = false;
  };
  std::vector<Candidate> candidates;
  OffsetsByPartition offsets;
  for (const auto& [name, group] : groups) {
    const std::set<TopicPartition> used = committed_or_assigned(broker, group);
    std::set<std::string> topics;
    for (const TopicPartition& at : used)
      topics.insert(at.topic);
    for (const std::string& topic_name : topics) {
      const TopicPtr topic = broker.topics().find(topic_name);
      if (!topic) continue;
      for (const PartitionId p : topic->info.partitions) {
        const TopicPartition at{topic_name, p};
        if (image && lag_reporter(*image, name, at) != node->me()) continue;
        candidates.push_back({{name, at, std::nullopt, std::nullopt}, used.contains(at)});
        if (const auto commit = group.offsets.find(at); commit != group.offsets.end())
          candidates.back().row.committed = commit->second.offset;
        offsets.try_emplace(at);
      }
    }
  }
  for (auto& [at, entry] : offsets) {
    if (image && !cluster::contains(state_by_name(*image, at)->isr, node->me())) continue;
    entry = offsets_if_open(broker.topics().find(at.topic), at.partition.value());
    if (!entry) entry = stored(at);
  }
  if (image && node->serving()) ask_leaders_for_offsets(*node, *image, offsets);

  std::vector<GroupLag> out;
  for (auto& [row, shown_if_empty] : candidates) {
    if (const auto& log = offsets.at(row.at)) {
      row.lag = std::max<std::int64_t>(
          log->end - std::max(row.committed.value_or(log->start), log->start), 0);
      row.lost = offsets_deleted_unread(row.committed, log->start);
    }
    if (shown_if_empty || row.lag > 0) out.push_back(std::move(row));
  }
  return out;
}

}  // namespace spool::broker
