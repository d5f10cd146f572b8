#include "engine/consume/consume_options.h"

#include <algorithm>

namespace spool {

bool start_is_given(const ConsumeOptions& options, PartitionId partition) {
  for (const OffsetSpec& spec : options.for_partition)
    if (*spec.partition == partition) return spec.from.has_value();
  return options.from.has_value();
}

bool end_is_given(const ConsumeOptions& options, PartitionId partition) {
  for (const OffsetSpec& spec : options.for_partition)
    if (*spec.partition == partition) return spec.until.has_value();
  return options.until.has_value();
}

std::string retries_hint(const ConsumeOptions& options, const std::string& topic) {
  const bool number = topic.find_first_not_of("0123456789") == std::string::npos;
  if (!options.retry || !number || (options.topics.size() < 2 && !options.include)) return {};
  return "--retry takes no value; to repeat a failed command, write --retries " + topic;
}

}  // namespace spool
