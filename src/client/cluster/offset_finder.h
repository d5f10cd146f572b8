#pragma once
/// The native client's ListOffsets, with one request for each leader.
///
/// Apache Kafka takes the marker that ends a transaction for a record when it looks for a time; and
/// the marker has the server's time, whatever that of the records around it. So what it finds is
/// looked at.

#include <cstdint>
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

/// Where the logs of some partitions start and end.
struct LogBounds {
  OffsetsFound starts;
  OffsetsFound high_watermarks;
  OffsetsFound ends;  ///< the last stable offsets if those were wanted, else the high watermarks
};

/// As Client::list_offsets(). `stable`: the end is where the first open transaction begins.
/// `epochs` gets the leader epoch of each offset, or -1; at the end that is the leader's own.
[[nodiscard]] Result<OffsetsFound> list_offsets(Session& session, const OffsetsWanted& wanted,
                                                bool stable,
                                                std::map<TopicPartition, Epoch>* epochs = nullptr);
/// The same, but where only markers and older records follow a time, it is the stable end.
[[nodiscard]] Result<OffsetsFound> list_record_offsets(const std::shared_ptr<Session>& session,
                                                       const OffsetsWanted& wanted, bool stable);
/// Asks for all bounds in one round trip. A leader reads them in the order of LogBounds, and a
/// partition's bounds all come from the same try.
[[nodiscard]] Result<LogBounds> list_bounds(Session& session,
                                            const std::vector<TopicPartition>& partitions,
                                            bool stable);

/// The same time, kAtStart or kAtEnd for each of the partitions, sorted and without duplicates.
[[nodiscard]] OffsetsWanted all_at(const std::vector<TopicPartition>& partitions,
                                   std::int64_t when);

}  // namespace spool::remote
