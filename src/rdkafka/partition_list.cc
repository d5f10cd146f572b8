#include "rdkafka/partition_list.h"

namespace spool::remote {

Partitions make_list(const Rdkafka& rd, std::size_t size) {
  return {rd.topic_partition_list_new(static_cast<int>(size)), rd.topic_partition_list_destroy};
}

Partitions make_list(const Rdkafka& rd, const std::map<TopicPartition, Offset>& offsets) {
  Partitions out = make_list(rd, offsets.size());
  for (const auto& [at, offset] : offsets)
    rd.topic_partition_list_add(out.get(), at.topic.c_str(), at.partition.value())->offset =
        offset.value();
  return out;
}

}  // namespace spool::remote
