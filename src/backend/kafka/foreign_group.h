#pragma once
/// What spool asks about the members and offsets of a consumer group before it joins.

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "group/offset_store.h"

namespace spool {

class KafkaBackend;

// The next two give up after a few seconds. No fetch may be in flight.
/// Returns one ID for each member, or none if the members cannot be seen.
[[nodiscard]] std::vector<std::string> client_ids_in(KafkaBackend& backend,
                                                     const std::string& group);
/// Does not wait for open transactions.
[[nodiscard]] Result<std::map<TopicPartition, OffsetValue>> offsets_before_join(
    KafkaBackend& backend, const std::string& group);

/// Warns if the group has `members`, and none has our client ID or one of spool. Returns whether it
/// has warned.
bool warn_of_foreign_group(const KafkaBackend& backend, const std::string& group,
                           const std::vector<std::string>& members);
/// Whether a member other than `own_member` has that group.instance.id. Fails within a few seconds.
[[nodiscard]] Result<bool> has_successor(const KafkaBackend& backend, const std::string& group,
                                         const std::string& instance,
                                         const std::string& own_member);

}  // namespace spool
