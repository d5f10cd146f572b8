#include "engine/options/consume_options.h"

#include <algorithm>

namespace spool {

OffsetSpec bounds_of(const ConsumeOptions& options, PartitionId partition) {
  for (const OffsetSpec& spec : options.for_partition)
    if (spec.partition == partition) return spec;
  return {partition, options.from, options.until};
}

bool start_is_given(const ConsumeOptions& options, PartitionId partition) {
  return bounds_of(options, partition).from.has_value();
}

bool end_is_given(const ConsumeOptions& options, PartitionId partition) {
  return bounds_of(options, partition).until.has_value();
}

bool has_closed_range(const ConsumeOptions& options, PartitionId partition) {
  const OffsetSpec bounds = bounds_of(options, partition);
  return !options.has_time_option && bounds.from && bounds.from->is_fixed() && bounds.until &&
         bounds.until->is_fixed();
}

bool names_partition(const ConsumeOptions& options, PartitionId partition) {
  return options.partitions ||
         std::ranges::count(options.for_partition, partition, &OffsetSpec::partition) > 0;
}

std::string retries_hint(const ConsumeOptions& options, const std::string& topic) {
  const bool number = topic.find_first_not_of("0123456789") == std::string::npos;
  if (!options.retry || !number || (options.topics.size() < 2 && !options.include)) return {};
  return "--retry takes no value; to repeat a failed command, write --retries " + topic;
}

}  // namespace spool
