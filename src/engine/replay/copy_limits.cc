#include "engine/replay/copy_limits.h"

namespace spool {

TopicChange lifted_limits(const TopicConfig& source, const TopicConfig& copy) {
  TopicChange change;
  const auto lift = [&](const char* name, std::int64_t theirs, std::int64_t ours) {
    if (ours >= 0 && (theirs < 0 || theirs > ours))
      change.set.emplace_back(name, std::to_string(theirs));
  };
  // The default of the source's brokers is not known, so it counts as unlimited.
  if (copy.is_set("retention.ms"))
    lift("retention.ms", source.is_set("retention.ms") ? source.retention_ms() : -1,
         copy.retention_ms());
  lift("retention.bytes", source.retention_bytes(), copy.retention_bytes());
  lift("delete.retention.ms", source.delete_retention_ms(), copy.delete_retention_ms());
  lift("min.compaction.lag.ms", source.min_compaction_lag_ms(), copy.min_compaction_lag_ms());
  if (source.min_compaction_lag_ms() > copy.max_compaction_lag_ms())
    change.erase.emplace_back("max.compaction.lag.ms");
  const bool limited =
      (copy.is_set("retention.ms") && copy.retention_ms() >= 0) || copy.retention_bytes() >= 0;
  const bool only_copy_compacts = copy.compacts() && !source.compacts();
  const bool only_copy_deletes = copy.deletes() && limited && !source.deletes();
  if (only_copy_compacts || only_copy_deletes)
    change.set.emplace_back("cleanup.policy", source.compacts()  ? "compact"
                                              : source.deletes() ? "delete"
                                                                 : "");
  return change;
}

}  // namespace spool
