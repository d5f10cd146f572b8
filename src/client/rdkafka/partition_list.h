#pragma once
/// librdkafka's lists of partitions, each with an offset.

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "client/rdkafka/rdkafka.h"
#include "group/offset_store.h"

namespace spool::remote {

using Partitions =
    std::unique_ptr<rd_kafka_topic_partition_list_t, void (*)(rd_kafka_topic_partition_list_t*)>;

/// An empty one with room for `size`.
[[nodiscard]] Partitions make_list(const Rdkafka& rd, std::size_t size);
[[nodiscard]] Partitions make_list(const Rdkafka& rd,
                                   const std::map<TopicPartition, Offset>& offsets,
                                   const std::string& metadata = {});
[[nodiscard]] std::set<std::string> topics_of(const rd_kafka_topic_partition_list_t& list);

}  // namespace spool::remote
