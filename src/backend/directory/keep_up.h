#pragma once
/// Retention, offloading and compaction of one partition, without a broker.

#include "log/deletion/deletion.h"
#include "store/upkeep.h"

namespace spool {

/// Hears of retention before and after it deletes. Either function may be empty.
struct RetentionObserver {
  std::function<Result<void>(const TrimResult& plan)> planned = {};
  std::function<void(const TrimResult& done)> applied = {};
};

/// retention.ms and retention.bytes alone.
[[nodiscard]] Result<void> apply_retention(const LogEnv& env, const PartitionPlace& place,
                                           RetentionReach reach,
                                           const RetentionObserver& observer = {});

/// Applies the topic's configs, and records the outcome for upkeep_failure(). `topic` is from
/// prepare_upkeep().
[[nodiscard]] Result<Compacted> keep_up(Store& store, const TopicInfo& topic, PartitionId partition,
                                        CompactOptions options,
                                        const RetentionObserver& observer = {});
/// Reports and returns what keep_up() would, and changes nothing.
[[nodiscard]] Result<Compacted> predict_upkeep(Store& store, const TopicInfo& topic,
                                               PartitionId partition, CompactOptions options,
                                               const RetentionObserver& observer);
/// Allows the gaps that compaction leaves. Returns the topic as it is then.
[[nodiscard]] Result<TopicInfo> prepare_upkeep(Store& store, const TopicInfo& topic);

}  // namespace spool
