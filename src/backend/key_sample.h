#pragma once
/// Finds out from a sample of its keys whether librdkafka's default partitioner has filled a topic.

#include <map>
#include <span>
#include <string>

#include "backend/backend.h"
#include "store/store.h"

namespace spool {

inline constexpr std::int64_t kKeySampleMs = 5000;

/// Whether the newest keys of each partition are all where crc32 puts them, and murmur2 puts at
/// least ten of them elsewhere. The first other key ends the reading, so another topic usually
/// costs one fetch. It passes over what it cannot read.
[[nodiscard]] bool has_crc32_keys(Backend& backend, const TopicInfo& topic);

/// Answers the same question for several topics, by name, with shared requests. A topic is left out
/// if the time ran out before it was read.
[[nodiscard]] std::map<std::string, bool> sample_topics(Backend& backend,
                                                        std::span<const TopicInfo> topics);

}  // namespace spool
