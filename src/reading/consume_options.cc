#include "reading/consume_options.h"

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

}  // namespace spool
