#include "backend/producer.h"

#include <algorithm>
#include <random>

#include <fmt/format.h>

#include "store/internal_topics.h"

namespace spool {
namespace {

Result<void> check_partition(const TopicInfo& topic, PartitionId partition, Errc code,
                             std::string_view hint) {
  if (std::binary_search(topic.partitions.begin(), topic.partitions.end(), partition)) return {};
  return fail(code, fmt::format("topic '{0}' has no partition {1}; it has {2} ('spool topics alter "
                                "{0} -p N' adds partitions{3})",
                                topic.name, partition.value(), topic.partitions.size(), hint));
}

}  // namespace

Error missing_key(std::string_view topic, std::string_view hint) {
  return {Errc::kInvalid, 0,
          fmt::format("the record has no key, but topic '{}' is compacted and requires one{}",
                      topic, hint)};
}

TopicProducer::TopicProducer(TopicInfo info, const ProducerOptions& options)
    : info_(std::move(info)),
      options_(options),
      needs_key_(info_.config_known && info_.config.compacts()),
      // A broker's directory may lack partitions: records are spread over those that it has.
      partitioner_(options.partitioner.value_or(options.default_partitioner),
                   static_cast<std::int32_t>(info_.partitions.size()), std::random_device()()) {
  if (const auto limit = info_.config.max_message_bytes())
    record_bytes_max_ =
        std::max(static_cast<std::size_t>(*limit), kRecordOverhead) - kRecordOverhead;
}

void TopicProducer::reseed(std::uint64_t seed) {
  partitioner_ = Partitioner(options_.partitioner.value_or(options_.default_partitioner),
                             static_cast<std::int32_t>(partition_count()), seed);
}

std::optional<std::int64_t> TopicProducer::retention_ms() const {
  const TopicConfig& c = info_.config;
  if (!info_.config_known || !c.deletes() || c.log_append_time() || c.retention_ms() < 0)
    return std::nullopt;
  return c.retention_ms();
}

Result<PartitionId> TopicProducer::assign(const ProducerRecord& record,
                                          std::optional<PartitionId> named, const Hints& hints) {
  if (!record.key && needs_key_) return fail(missing_key(info_.name, hints.key));
  if (record.bytes() > record_bytes_max_)
    return fail(Errc::kTooLarge,
                fmt::format("{} bytes exceed the topic's max.message.bytes={}", record.bytes(),
                            info_.config.max_message_bytes().value_or(0)));
  if (!named || options_.partition || options_.partitioner) return partition_for(record.key);
  TRY(check_partition(info_, *named, Errc::kInvalid, hints.partition));
  return *named;
}

Result<TopicInfo> Producer::find_or_create(const std::string& name) {
  TRY(check_not_state(name));
  auto found = find_topic(name);
  if (found || found.error().code != Errc::kNotFound || !options_.create) return found;
  if (options_.partition && *options_.partition >= PartitionId(options_.new_partitions))
    return fail(Errc::kNotFound,
                fmt::format("topic '{}' does not exist, and would have no partition {} (use "
                            "--partitions to create more than {})",
                            name, options_.partition->value(), options_.new_partitions));
  auto created = create_topic(name);
  if (created || created.error().code != Errc::kExists) return created;
  // Either another process created it first, or the name collides with that of another topic.
  found = find_topic(name);
  return found ? found : created;
}

Result<TopicProducer*> Producer::open_topic(std::string_view name) {
  if (const auto open = topics_.find(name); open != topics_.end()) return open->second;
  TRY_ASSIGN(const TopicInfo info, find_or_create(std::string(name)));
  if (options_.partition) TRY(check_partition(info, *options_.partition, Errc::kNotFound, {}));
  TRY_ASSIGN(TopicProducer* const topic, add_topic(info));
  return topics_[std::string(name)] = topic;
}

}  // namespace spool
