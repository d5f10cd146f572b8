#include "groups/cluster_ends.h"

#include <fmt/format.h>

namespace spool {

Error without_leader(const TopicPartition& at) {
  return {Errc::kUnreachable, 0,
          fmt::format("{}-{}: the partition has no leader at the moment", at.topic,
                      at.partition.value())};
}

}  // namespace spool
