#include "client/rdkafka/partition_list.h"

#include <cstring>

namespace spool::remote {

Partitions make_list(const Rdkafka& rd, std::size_t size) {
  return {rd.topic_partition_list_new(static_cast<int>(size)), rd.topic_partition_list_destroy};
}

Partitions make_list(const Rdkafka& rd, const std::map<TopicPartition, Offset>& offsets,
                     const std::string& metadata) {
  Partitions out = make_list(rd, offsets.size());
  for (const auto& [at, offset] : offsets)
    rd.topic_partition_list_add(out.get(), at.topic.c_str(), at.partition.value())->offset =
        offset.value();
  for (int i = 0; i < out->cnt && !metadata.empty(); ++i) {
    out->elems[i].metadata = ::strdup(metadata.c_str());  // freed with the list
    out->elems[i].metadata_size = out->elems[i].metadata != nullptr ? metadata.size() : 0;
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
