#pragma once
/// Retention, offloading and compaction of one partition, without a broker.

#include "store/upkeep.h"

namespace spool {

struct KeptUp {
  Expired expired;
  Compacted compacted;
};

/// retention.ms and retention.bytes alone.
[[nodiscard]] Result<Expired> apply_retention(const LogEnv& env, const PartitionPlace& place);

/// Applies the topic's configs, and records the outcome for upkeep_failure(). `topic` is from
/// prepare_upkeep().
[[nodiscard]] Result<KeptUp> keep_up(Store& store, const TopicInfo& topic, PartitionId partition,
                                     CompactOptions options);
/// Allows the gaps that compaction leaves. Returns the topic as it is then.
[[nodiscard]] Result<TopicInfo> prepare_upkeep(Store& store, const TopicInfo& topic);

}  // namespace spool
