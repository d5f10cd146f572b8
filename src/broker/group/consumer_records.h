#pragma once
/// A group of the consumer protocol (KIP-848) as Kafka's records in `__consumer_offsets`: key types
/// 3, 5, 6, 7, 8 and 16, all with value version 0.

#include <optional>
#include <string_view>

#include "group/consumer_group_value.h"
#include "group/offset_store.h"

namespace spool::broker {

/// nullopt unless the group is a consumer group. Fails if one of its records cannot be parsed.
[[nodiscard]] Result<std::optional<ConsumerGroupValue>> read_consumer_group(
    const GroupRecord& stored);

/// The records that turn `stored` into `value`, in an order that Kafka can replay. Never empty:
/// after a failed write the log may hold `value` unsynced, and only an append makes it durable.
[[nodiscard]] Result<OffsetStore::Records> consumer_group_changes(std::string_view group_id,
                                                                  const GroupRecord& stored,
                                                                  const ConsumerGroupValue& value);

}  // namespace spool::broker
