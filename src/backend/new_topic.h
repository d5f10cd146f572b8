#pragma once
/// How a missing target is created from the topics whose records it will get.

#include <span>

#include "store/store.h"

namespace spool {

struct TopicSpec {
  std::int32_t partitions = 1;
  TopicConfig config;
};

/// What the target's records have in common with those of its sources.
struct Likeness {
  bool contents = false;    ///< they are copies, so every config of the first source suits them
  bool partitions = false;  ///< they may keep their partition
  bool timestamps = false;  ///< they keep their timestamps, and must not expire on arrival
  bool batches = false;     ///< they are copied with their batches, timestamp type included
};

[[nodiscard]] Result<TopicSpec> topic_like(std::span<const TopicInfo> sources, Likeness likeness);

}  // namespace spool
