#pragma once
/// Finds out from a sample of its keys whether librdkafka's default partitioner has filled a topic.

#include "backend/backend.h"
#include "store/store.h"

namespace spool {

inline constexpr std::int64_t kKeySampleMs = 5000;

/// Whether at least ten keys, and more than chance explains, are where crc32 puts them and murmur2
/// does not. Reads a bounded part of both ends of the log, and passes over what it cannot read.
[[nodiscard]] bool has_crc32_keys(Backend& backend, const TopicInfo& topic);

}  // namespace spool
