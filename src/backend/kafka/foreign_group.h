#pragma once
/// The warning before spool joins a consumer group that another application is using.

#include <string>

namespace spool {

class KafkaBackend;

/// Warns if the group has members, and none has our client ID or one that begins with "spool". It
/// is silent if the members cannot be seen within a few seconds. No fetch may be in flight.
void warn_of_foreign_group(KafkaBackend& backend, const std::string& group);

}  // namespace spool
