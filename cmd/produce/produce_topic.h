#pragma once
/// The topic that a command appends to, in a directory.

#include <cstdint>
#include <string>
#include <string_view>

#include "produce/produce_options.h"
#include "store/store.h"

namespace spool {

/// Makes it where the options say so. A local topic keeps its records until somebody says
/// otherwise.
[[nodiscard]] Result<TopicInfo> find_or_create(Store& store, const std::string& name,
                                               const ProduceOptions& options);

/// What is wrong, and what helps, where records are to go to a partition that is not there.
[[nodiscard]] std::string lacks_partition(const std::string& topic, PartitionId partition,
                                          std::int64_t partitions, std::string_view more = {});
/// `more` for produce, where the records themselves name it.
inline constexpr std::string_view kOtherPartitions =
    ", as --partitions N does for a new topic; --partitioner places records anew";

}  // namespace spool
