#pragma once
/// Where the partitions of a cluster begin and end, for who lists topics and groups.

#include <map>
#include <optional>
#include <string>

#include "backend/kafka/kafka_backend.h"
#include "cli/cluster.h"
#include "remote/offset_finder.h"

namespace spool {

/// All servers that have the partition are away.
[[nodiscard]] Error without_leader(const TopicPartition& at);

}  // namespace spool
