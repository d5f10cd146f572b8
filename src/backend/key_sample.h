#pragma once
/// Finds out from a sample of its keys whether librdkafka's default partitioner has filled a topic.

#include "backend/backend.h"
#include "store/store.h"

namespace spool {

inline constexpr std::int64_t kKeySampleMs = 5000;

/// Whether the newest keys of each partition are all where crc32 puts them, and murmur2 puts at
/// least ten of them elsewhere. The first other key ends the reading, so another topic usually
/// costs one fetch. It passes over what it cannot read.
[[nodiscard]] bool has_crc32_keys(Backend& backend, const TopicInfo& topic);

}  // namespace spool
