#pragma once
/// What a job has committed through a broker, as the directory shows it afterwards.

#include "backend/resume_file.h"

namespace spool {

/// Errc::kConflict if a later run with -b has committed records that the file does not know. The
/// file of a cluster must have no pending checkpoint.
[[nodiscard]] Result<void> check_broker_commits(Store& store, ResumeFile& file);

/// Before the file of a cluster moves to the directory; see kMovedJobTimeoutMs.
[[nodiscard]] Result<void> retire_transactional_id(Store& store, const std::string& id);

}  // namespace spool
