#pragma once
/// Reads the offloaded segments of a partition and compares them with its manifest.

#include <vector>

#include "log/check/finding.h"
#include "log/check/verify_segment.h"

namespace spool {

struct RemoteReport {
  std::vector<Finding> findings;
  std::int64_t batches = 0;
  std::int64_t records = 0;  ///< of the segments that are not also local
};

/// Errors are of the store; missing and corrupt objects are findings.
[[nodiscard]] Result<RemoteReport> verify_remote(const LogEnv& env, const PartitionPlace& place,
                                                 VerifyProgress& progress);

}  // namespace spool
