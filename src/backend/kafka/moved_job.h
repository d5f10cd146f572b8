#pragma once
/// How the resume file of a directory follows its topics to the cluster that has grown from it.

#include "backend/kafka/target_log.h"

namespace spool {

/// Checks the `targets` as a run in the directory would, and makes the file that of a cluster. Its
/// first checkpoint saves that.
[[nodiscard]] Result<void> move_to_cluster(ResumeFile& file, TargetLog& log,
                                           const std::vector<TopicInfo>& targets);

}  // namespace spool
