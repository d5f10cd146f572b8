#pragma once
/// The lag of consumer groups for the metrics: the rows and numbers of `spool groups describe`.
/// In a cluster one node reports each row, so that a sum over the nodes is right.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "group/offset_store.h"

namespace spool::broker {

class Broker;

/// The log start offset and high watermark of a partition.
struct ReadableOffsets {
  Offset start;
  Offset end;
  static void fields(auto& io, auto& m) { io(m.start, m.end); }
};

struct GroupLag {
  std::string group;
  TopicPartition at;
  std::optional<Offset> committed;
  std::optional<std::int64_t> lag;  ///< unknown if neither the leader nor a local replica tells it
  std::int64_t lost = 0;            ///< see offsets_deleted_unread(); known with `lag`
};

using StoredOffsets = std::function<std::optional<ReadableOffsets>(const TopicPartition&)>;

/// The rows that this broker reports. Waits up to a second for the leaders. `stored` tells the
/// offsets of a local log that is not open.
[[nodiscard]] Result<std::vector<GroupLag>> read_group_lags(Broker& broker,
                                                            const StoredOffsets& stored);

/// Begins a request of peer::Kind::kForward for a leader's offsets.
inline constexpr std::string_view kLeaderOffsetsTag{"\0\0offsets", 9};
/// Answers such a request. Takes the mutexes of partitions.
[[nodiscard]] std::string answer_leader_offsets(Broker& broker, std::string_view request);

}  // namespace spool::broker
