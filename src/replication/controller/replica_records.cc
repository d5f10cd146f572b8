#include "replication/controller/replica_records.h"

#include <charconv>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool::cluster {

namespace {

constexpr const char* kEnabledRecord = "#enabled";
constexpr const char* kDeletedPrefix = "#deleted/";
constexpr std::size_t kDeletionsKept = 1000;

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

Offset agreed_purge(const Image& image, const PartitionKey& partition) {
  const std::string* const text =
      find_replica_record(image, partition_record_name(partition) + "/purge");
  std::int64_t offset = 0;
  return Offset(text != nullptr && spool::number(*text, offset) ? offset : 0);
}

Change::Config purge_record(const PartitionKey& partition, Offset offset) {
  return {kReplicaRecordsId, partition_record_name(partition) + "/purge",
          std::to_string(offset.value())};
}

bool has_replica_catching_up(const Image& image, const PartitionKey& partition) {
  const PartitionState* const state = image.partition(partition.topic, partition.number);
  return state == nullptr || std::ranges::any_of(state->replicas, [&](NodeId id) {
           return !contains(state->isr, id) && image.node(id) != nullptr && !image.node(id)->fenced;
         });
}

bool was_deleted(const Image& image, const Uuid& topic) {
  return find_replica_record(image, kDeletedPrefix + topic.text()) != nullptr;
}

std::vector<Change::Config> deletion_records(const Image& image, const Uuid& topic) {
  std::vector<Change::Config> out{
      {kReplicaRecordsId, kDeletedPrefix + topic.text(), fmt::format("{:020}", image.version())}};
  const auto& all = image.configs();
  const auto first = all.lower_bound({kReplicaRecordsId, kDeletedPrefix});
  const auto last = std::find_if(first, all.end(), [](const auto& record) {
    return !record.first.second.starts_with(kDeletedPrefix);
  });
  if (std::cmp_greater_equal(std::distance(first, last), kDeletionsKept)) {
    const auto oldest =
        std::ranges::min_element(first, last, {}, &Image::Configs::value_type::second);
    out.push_back({kReplicaRecordsId, oldest->first.second, std::nullopt});
  }
  return out;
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
