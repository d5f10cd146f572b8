#include "replication/controller/replica_records.h"

#include <charconv>

#include <fmt/format.h>

namespace spool::cluster {

namespace {

constexpr const char* kEnabledRecord = "#enabled";

std::string partition_record_name(const PartitionKey& partition) {
  return fmt::format("{}/{}", partition.topic.text(), partition.number);
}

std::string replica_record_name(const PartitionKey& partition, NodeId node) {
  return fmt::format("{}/{}", partition_record_name(partition), node);
}

const std::string* find_replica_record(const Image& image, std::string name) {
  const auto at = image.configs().find({kReplicaRecordsId, std::move(name)});
  return at == image.configs().end() ? nullptr : &at->second;
}

}  // namespace

bool has_replica_records(const Image& image) {
  return find_replica_record(image, kEnabledRecord) != nullptr;
}

std::vector<Change::Config> enabling_records(const Image& image) {
  std::vector<Change::Config> out{{kReplicaRecordsId, kEnabledRecord, "1"}};
  for (const auto& [name, topic] : image.topics())
    for (std::int32_t p = 0; p < std::ssize(topic->partitions); ++p)
      out.push_back({kReplicaRecordsId, partition_record_name({topic->id, p}), "?"});
  return out;
}

std::optional<Offset> agreed_start(const Image& image, const PartitionKey& partition) {
  if (!has_replica_records(image)) return std::nullopt;
  const std::string* const text = find_replica_record(image, partition_record_name(partition));
  std::int64_t start = 0;
  if (text != nullptr &&
      std::from_chars(text->data(), text->data() + text->size(), start).ec != std::errc())
    return std::nullopt;
  return Offset(start);
}

Change::Config start_record(const PartitionKey& partition, Offset start) {
  return {kReplicaRecordsId, partition_record_name(partition), std::to_string(start.value())};
}

Health replica_health(const Image& image, const PartitionKey& partition, NodeId node) {
  if (image.configs().empty()) return Health::kIntact;
  const std::string* const text = find_replica_record(image, replica_record_name(partition, node));
  if (text == nullptr) return Health::kIntact;
  return *text == "unchecked" ? Health::kUnchecked : Health::kDamaged;
}

Change::Config health_record(const HealthReport& report) {
  Change::Config out{kReplicaRecordsId, replica_record_name(report.partition, report.node), {}};
  if (report.health != Health::kIntact)
    out.value = report.health == Health::kUnchecked ? "unchecked" : "damaged";
  return out;
}

void remove_obsolete_records(const Image& image, Change& change) {
  const auto& all = image.configs();
  for (const Uuid& topic : change.topics_gone) {
    const std::string prefix = topic.text() + '/';
    for (auto at = all.lower_bound({kReplicaRecordsId, prefix});
         at != all.end() && at->first.first == kReplicaRecordsId &&
         at->first.second.starts_with(prefix);
         ++at)
      change.configs.push_back({kReplicaRecordsId, at->first.second, std::nullopt});
  }
  for (const Change::Partition& p : change.partitions)
    for (const NodeId node : image.partition(p.topic, p.number)->replicas)
      if (!contains(p.state.replicas, node) &&
          replica_health(image, {p.topic, p.number}, node) != Health::kIntact)
        change.configs.push_back(health_record({node, {p.topic, p.number}, Health::kIntact}));
}

}  // namespace spool::cluster
