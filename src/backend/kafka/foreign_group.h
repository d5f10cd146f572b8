#pragma once
/// What spool asks about the other members of a consumer group before it joins.

#include <string>

#include "base/result.h"

namespace spool {

class KafkaBackend;

/// Warns if the group has members, and none has our client ID or one that begins with "spool". It
/// is silent if the members cannot be seen within a few seconds. No fetch may be in flight.
/// Returns whether it has warned.
bool warn_of_foreign_group(KafkaBackend& backend, const std::string& group);
/// Whether a member other than `own_member` has that group.instance.id. Fails within a few seconds.
[[nodiscard]] Result<bool> has_successor(const KafkaBackend& backend, const std::string& group,
                                         const std::string& instance,
                                         const std::string& own_member);

}  // namespace spool
