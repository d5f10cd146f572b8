#pragma once
/// Replaces any number of a log directory's files and partitions in one step.
///
///   spool.staging/    is filled with the new entries, and means nothing to any reader
///   spool.incoming/   is the same folder once it is durable: this rename commits the update
///
/// The entries then move up one by one. Store::open() completes that after a kill, so no command
/// starts on a mixture. Exchanging two directories would not work for a mount point.

#include <string>
#include <vector>

#include "log/place.h"

namespace spool {

inline constexpr const char* kStagingFolder = "spool.staging";

/// Names the entries of the directory that the update deletes.
[[nodiscard]] Result<void> stage_removals(const LogEnv& env, const std::vector<std::string>& names);
/// Everything in the staging folder must be durable, and the directory must have no writers.
[[nodiscard]] Result<void> commit_staged_update(const LogEnv& env);
/// Does nothing unless a committed update is incomplete.
[[nodiscard]] Result<void> finish_staged_update(const LogEnv& env);

/// Removes a file or a folder, if it exists. Follows no symbolic link.
[[nodiscard]] Result<void> remove_recursively(Fs& fs, const std::string& path);

}  // namespace spool
