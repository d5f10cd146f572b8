#include "backend/new_topic.h"

#include <algorithm>

#include "base/check.h"
#include "store/internal_topics.h"

namespace spool {

TopicConfig local_topic_config(std::string_view name, TopicSpec spec) {
  if (!spec.config.is_set("retention.ms")) spec.config.keep("retention.ms", "-1");
  spec.config.keep_tombstones_by_default(!spec.is_state && !is_internal_topic(name) &&
                                         name != kStatusTopic);
  return std::move(spec.config);
}

Result<TopicSpec> topic_like(std::span<const TopicInfo> sources, Likeness likeness) {
  TopicSpec out;
  if (likeness.contents) {
    CHECK(!sources.empty());
    out.config = sources.front().config.own();
    out.config.keep_tombstones_by_default(false);
  }
  if (likeness.timestamps && !likeness.batches) out.config.erase("message.timestamp.type");
  std::int64_t bytes_max = 0;
  std::optional<std::int64_t> retention_ms;  // INT64_MAX: unlimited
  for (const TopicInfo& source : sources) {
    const TopicConfig& config = source.config;
    if (likeness.partitions)
      out.partitions = std::max(out.partitions, source.partitions.back().value() + 1);
    if (!likeness.contents || config.is_set("max.message.bytes"))
      bytes_max = std::max<std::int64_t>(bytes_max, config.max_message_bytes().value_or(0));
    // A copy may be in another cluster, whose default is not the source's. Results of a compacted
    // topic are as old as its oldest key.
    const bool set = config.is_set("retention.ms");
    const bool unlimited = (set ? config.retention_ms() < 0 : likeness.contents) ||
                           (!likeness.contents && !config.deletes());
    if (unlimited || set)
      retention_ms =
          std::max(retention_ms.value_or(0), unlimited ? INT64_MAX : config.retention_ms());
  }
  if (bytes_max > 0) TRY(out.config.set("max.message.bytes", std::to_string(bytes_max)));
  if (likeness.shares_keys) {
    out.config.erase("cleanup.policy");
    if (!std::ranges::all_of(sources, &TopicConfig::deletes, &TopicInfo::config)) {
      retention_ms = INT64_MAX;
      out.config.erase("retention.bytes");
    }
  }
  if (retention_ms && !likeness.default_keeps_all && (likeness.timestamps || likeness.contents))
    TRY(out.config.set("retention.ms",
                       *retention_ms == INT64_MAX ? "-1" : std::to_string(*retention_ms)));
  return out;
}

}  // namespace spool
