#pragma once
/// The topic that a command appends to, on a cluster.

#include <cstdint>
#include <functional>
#include <string>

#include "produce/produce_options.h"
#include "remote/client.h"
#include "remote/producer.h"

namespace spool {

/// What is to be known of a topic before anything is sent.
struct TopicLimits {
  std::size_t message_bytes_max = remote::Producer::kMessageBytesMax;
  bool needs_key = false;  ///< compaction would refuse a record without one
  bool made = false;
};

/// Makes it where the options say so. `asking`: no producer's, whose questions would make topics.
[[nodiscard]] Result<TopicLimits> find_or_create(remote::Client& asking, const std::string& name,
                                                 const ProduceOptions& options);

/// How many partitions it has. One that was just `made` may not be known to every server yet, nor
/// have leaders: then this waits a few seconds, by `wait`, which is given milliseconds; false from
/// it is Errc::kCancelled.
[[nodiscard]] Result<std::int32_t> partition_count(remote::Client& client, const std::string& name,
                                                   bool made,
                                                   const std::function<bool(int ms)>& wait);

}  // namespace spool
