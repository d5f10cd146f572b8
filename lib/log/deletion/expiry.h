#pragma once
/// Which records are older than retention.ms. Only a prefix of the log expires, so a record with a
/// future timestamp keeps all later ones; that is reported once by each process. Takes no lock.

#include <optional>

#include "log/place.h"

namespace spool {

/// Whether clock skew cannot explain the timestamp: a broker accepts an hour by default.
[[nodiscard]] inline bool is_far_future(TimestampMs timestamp, TimestampMs now) {
  return timestamp > now + std::int64_t{3600} * 1000;
}

/// Records before this time have expired; nullopt if none can have.
[[nodiscard]] std::optional<TimestampMs> expiry_cutoff(const LogEnv& env,
                                                       const PartitionPlace& place);

/// As segment_older(), except that a future timestamp below the log start offset does not count.
/// Decodes records only if it meets a future timestamp.
[[nodiscard]] Result<bool> segment_expired(const LogEnv& env, const PartitionPlace& place,
                                           Offset base, TimestampMs cutoff);

/// The end of the records in [from, to) that are all older than `cutoff`; `from` if the first is
/// not. Damage ends them, as does a record without a timestamp, but a marker does not.
[[nodiscard]] Result<Offset> end_of_expired(const LogEnv& env, const PartitionPlace& place,
                                            Offset from, Offset to, TimestampMs cutoff);

/// Reports an event if the oldest record that has not expired has a future timestamp.
void warn_if_expiry_is_held_up(const LogEnv& env, const PartitionPlace& place);

/// That event. Its command acts on `dir`, or by default where the running command does.
[[nodiscard]] Diagnostic future_timestamp_warning(const std::string& topic, PartitionId partition,
                                                  Offset offset, std::int64_t ahead_ms,
                                                  const std::string& dir = {});

}  // namespace spool
