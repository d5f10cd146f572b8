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

/// As Client::list_offsets(). `stable`: the end is where the first open transaction begins.
/// `epochs` gets the leader epoch of each offset, or -1; at the end that is the leader's own.
[[nodiscard]] Result<OffsetsFound> list_offsets(Session& session, const OffsetsWanted& wanted,
                                                bool stable,
                                                std::map<TopicPartition, Epoch>* epochs = nullptr);
/// The same, but where only markers and older records follow a time, it is the stable end.
[[nodiscard]] Result<OffsetsFound> list_record_offsets(const std::shared_ptr<Session>& session,
                                                       const OffsetsWanted& wanted, bool stable);

}  // namespace spool::remote
