#pragma once
/// `DIR/spool.commits-JOB`: how many transactions a job has committed, by which a run notices that
/// its resume file is outdated.

#include <cstdint>

#include "log/place.h"

namespace spool {

/// 0 if the file is missing or damaged: the count is only evidence, and may lag.
[[nodiscard]] std::int64_t read_commit_count(const LogEnv& env, std::int64_t job);
/// Does not sync the directory.
[[nodiscard]] Result<void> set_commit_count(const LogEnv& env, std::int64_t job,
                                            std::int64_t count);
[[nodiscard]] Result<void> remove_commit_count(const LogEnv& env, std::int64_t job);

}  // namespace spool
