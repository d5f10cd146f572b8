#include "groups/cluster_ends.h"

#include <fmt/format.h>

namespace spool {

Error without_leader(const TopicPartition& at) {
  return {Errc::kUnreachable, 0,
          fmt::format("{}-{}: the partition has no leader at the moment", at.topic,
                      at.partition.value())};
}

Result<std::unique_ptr<remote::Client>> open_asking_client(const ClusterCommon& cluster) {
  remote::Client::Options options = cluster.client();
  options.overrides = {remote::isolation_level(false)};
  return remote::Client::open(remote::Client::Role::kConsumer, std::move(options));
}

Result<const TopicInfo*> ClusterEnds::topic(const std::string& name) {
  const auto [at, fresh] = topics_.try_emplace(name);
  if (!fresh) return at->second ? &*at->second : nullptr;
  const auto found = client_.metadata(name);
  if (!found && found.error().code == Errc::kNotFound) return nullptr;
  if (!found) return fail(found.error());
  at->second = topic_info(found->topics.front());
  std::vector<std::pair<TopicPartition, std::int64_t>> starts;
  std::vector<std::pair<TopicPartition, std::int64_t>> ends;
  for (const PartitionId p : at->second->partitions) {
    if (at->second->replicas.at(p).leader < 0) continue;  // of() tells
    starts.emplace_back(TopicPartition{name, p}, remote::kAtStart);
    ends.emplace_back(TopicPartition{name, p}, remote::kAtEnd);
  }
  TRY_ASSIGN(const auto first, client_.list_offsets(starts));
  TRY_ASSIGN(const auto end, client_.list_offsets(ends));
  for (const auto& [partition, offset] : first)
    ends_[partition] = {offset, std::max(offset, end.at(partition))};
  return &*at->second;
}

Result<std::optional<LogEnds::Ends>> ClusterEnds::of(const TopicPartition& at) {
  TRY_ASSIGN(const TopicInfo* const info, topic(at.topic));
  const auto found = ends_.find(at);
  if (found != ends_.end()) return std::optional(found->second);
  if (info == nullptr || !info->replicas.contains(at.partition)) return std::optional<Ends>();
  return fail(without_leader(at));
}

Result<Offset> ClusterEnds::at_time(const TopicPartition& at, TimestampMs time) {
  TRY_ASSIGN(const auto found, finder_.list({{at, time.value()}}));
  return found.at(at);
}

}  // namespace spool
