#pragma once
/// What a job has committed through a broker, as the directory shows it afterwards.

#include <set>

#include "backend/resume/resume_file.h"

namespace spool {

/// Errc::kConflict if a later run with -b has committed records that the file does not know. The
/// file of a cluster must have no pending checkpoint.
[[nodiscard]] Result<void> check_broker_commits(Store& store, ResumeFile& file);

/// Warns if the transaction log does not name one of the `producers`, which have committed to the
/// topic since the checkpoint: its id has expired, or this node has no replica of that log.
void warn_of_unknown_producers(Store& store, const ResumeFile& file, const std::string& topic,
                               std::set<std::int64_t> producers);

/// Before the file of a cluster moves to the directory; see kMovedJobTimeoutMs.
[[nodiscard]] Result<void> retire_transactional_id(Store& store, const std::string& id);

}  // namespace spool
