#include "client/rdkafka/partition_list.h"

#include <cstring>

#include "group/partition_metadata.h"

namespace spool::remote {

Partitions make_list(const Rdkafka& rd, std::size_t size) {
  return {rd.topic_partition_list_new(static_cast<int>(size)), rd.topic_partition_list_destroy};
}

Partitions make_list(const Rdkafka& rd, const std::map<TopicPartition, Offset>& offsets,
                     const std::string& metadata) {
  Partitions out = make_list(rd, offsets.size());
  for (const auto& [at, offset] : offsets) {
    auto* const entry =
        rd.topic_partition_list_add(out.get(), at.topic.c_str(), at.partition.value());
    entry->offset = offset.value();
    if (metadata.empty()) continue;
    const std::string own = partition_metadata(metadata, at);
    entry->metadata = ::strdup(own.c_str());  // freed with the list
    entry->metadata_size = entry->metadata != nullptr ? own.size() : 0;
  }
  return out;
}

std::set<std::string> topics_of(const rd_kafka_topic_partition_list_t& list) {
  std::set<std::string> out;
  for (int i = 0; i < list.cnt; ++i)
    out.insert(list.elems[i].topic);
  return out;
}

}  // namespace spool::remote
