#include "produce/produce_topic.h"

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "client/topic_changes.h"
#include "store/internal_topics.h"

namespace spool {

Result<TopicInfo> find_or_create(Store& store, const std::string& name, const ProduceOptions& o) {
  TRY(check_not_state(name));
  auto found = store.find_topic(name);
  if (found || found.error().code != Errc::kNotFound || !o.create) return found;
  if (o.partition && *o.partition >= PartitionId(o.new_partitions))
    return fail(
        Errc::kNotFound,
        fmt::format("topic '{}' does not exist, and would have no partition {} (--partitions "
                    "makes more than {})",
                    name, o.partition->value(), o.new_partitions));
  TopicConfig config = o.new_config;
  if (!config.is_set("retention.ms")) TRY(config.set("retention.ms", "-1"));
  auto made = client::TopicChanges(store, server_options()).create(name, o.new_partitions, config);
  if (!made && made.error().code == Errc::kExists) {
    found = store.find_topic(name);
    if (found) return found;  // somebody was faster; else another topic's name is in the way
  }
  return made;
}

std::string lacks_partition(const std::string& topic, PartitionId partition,
                            std::int64_t partitions, std::string_view more) {
  return fmt::format(
      "topic '{0}' has no partition {1}; it has {2} ('spool topics alter {0} -p N' makes more{3})",
      topic, partition.value(), partitions, more);
}

}  // namespace spool
