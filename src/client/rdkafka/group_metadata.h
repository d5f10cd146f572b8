#pragma once
/// Reads a member's identity from librdkafka's consumer group metadata. Accessors exist from
/// librdkafka 2.8; earlier releases only serialize it, all in one format.
///
/// The native client needs the member's ID and generation for each transaction of `consume -g
/// --to`. If the metadata has an unknown format, librdkafka sends the transactions instead.

#include <optional>

#include "client/cluster/group_membership.h"
#include "client/rdkafka/rdkafka.h"

namespace spool::remote {

/// nullopt if the format is unknown. GroupIdentity::opaque is not set.
[[nodiscard]] std::optional<GroupIdentity> read_group_metadata(
    const Rdkafka& rd, const rd_kafka_consumer_group_metadata_t& metadata);

/// Whether an identity that librdkafka is given reads back the same.
[[nodiscard]] bool can_read_group_metadata(const Rdkafka& rd);

}  // namespace spool::remote
