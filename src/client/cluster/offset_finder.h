#pragma once
/// Offsets that librdkafka cannot find, by our own requests.
///
/// Apache Kafka takes the marker that ends a transaction for a record when it looks for a time; and
/// the marker has the server's time, whatever that of the records around it. So what it finds is
/// looked at.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/raw_topic.h"
#include "client/config/client_options.h"

namespace spool::remote {

using OffsetsWanted = std::vector<std::pair<TopicPartition, std::int64_t>>;
using OffsetsFound = std::map<TopicPartition, Offset>;

/// As RawTopic::list_offsets(), but where only markers and older records follow a time, it is the
/// stable end. `alive` is called whenever a server has answered.
[[nodiscard]] Result<OffsetsFound> list_record_offsets(RawTopic& topic, const OffsetsWanted& wanted,
                                                       bool stable,
                                                       const std::function<void()>& alive);

}  // namespace spool::remote
