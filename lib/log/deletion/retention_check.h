#pragma once
/// The last check before retention deletes. It trusts neither the config nor the sizes that the
/// plan was made with, and allows a segment to go only if, by the topic's current config,
///
/// - it is before the log start offset,
/// - the size of the log plus one segment exceeds the size limit, or
/// - its records are older than the age limit.

#include "log/place.h"

namespace spool {

struct PlannedExpiry {
  Offset start = Offset(0);   ///< of the log afterwards; may be within a segment
  bool local_copies = false;  ///< of offloaded segments, under local.retention.*
  /// A batch that is about to be appended. A large one makes a segment larger than the config says.
  std::int64_t batch_bytes = 0;
  /// The result of confirm_expiry() for old segments. Unless retention.ms has changed, they are not
  /// read again, which would hold the append lock for long.
  Offset confirmed_old = Offset(0);
};

/// Returns `plan.start`, or reports and returns the base of the first segment that must stay. Takes
/// no lock and writes nothing.
[[nodiscard]] Result<Offset> confirm_expiry(const LogEnv& env, const PartitionPlace& place,
                                            const PlannedExpiry& plan);

/// The place with `edit` applied to its config, and to each later one.
[[nodiscard]] PartitionPlace with_edited_config(PartitionPlace place, void (*edit)(LogConfig&));

}  // namespace spool
