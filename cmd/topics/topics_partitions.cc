#include "topics/topics_partitions.h"

#include <algorithm>

#include <fmt/format.h>

#include "engine/options/offset_spec.h"
#include "format/values.h"

namespace spool {

Result<void> check_partitions_option(const TopicsCall& call) {
  if (const auto partitions = call.args.joined("partitions")) TRY(parse_partitions(*partitions));
  return {};
}

Result<std::vector<PartitionId>> chosen_partitions(const TopicsCall& call, const TopicInfo& topic) {
  const auto list = call.args.joined("partitions");
  if (!list) return topic.partitions;
  TRY_ASSIGN(auto wanted, parse_partitions(*list));
  for (const PartitionId p : wanted)
    if (!std::binary_search(topic.partitions.begin(), topic.partitions.end(), p))
      return fail(Errc::kNotFound, fmt::format("topic '{}' has no partition {}; it has {}",
                                               topic.name, p.value(), topic.partitions.size()));
  return wanted;
}

}  // namespace spool
