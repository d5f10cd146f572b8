#pragma once
/// Evidence of a restored partition for a commit without a witness, such as one over the network: a
/// group cannot have read a record that was made after its commit. That is no proof, because a
/// producer's clock may be ahead, so it only leads to a warning.

#include <string>

#include "group/offset_records.h"
#include "log/place.h"

namespace spool {

/// The warning, if the last batch below the committed offset is younger than the commit. Empty if
/// it is not, or if no local segment has it.
[[nodiscard]] std::string later_record_warning(const LogEnv& env, const PartitionPlace& place,
                                               const std::string& group, const OffsetValue& commit);

}  // namespace spool
