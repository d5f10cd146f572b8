#pragma once
/// Makes a run with --resume wait while another run of the same job holds its lock, as when cron
/// starts a job before the last run has ended. The caller supplies the lock itself.

#include <functional>

#include "backend/resume/resume_file.h"

namespace spool {

/// The Error::subject of a wait that has timed out. Restarts does not retry such an error.
inline constexpr const char* kResumeLockSubject = "resume lock";

/// Calls `try_lock` every 20 ms until it returns true or an error. After 10 seconds it warns once,
/// and names the process that has the file if it can. Fails with Errc::kTimeout after
/// ResumeOptions::timeout_ms, if that is set, and with Errc::kCancelled after a signal.
[[nodiscard]] Result<void> await_resume_lock(const ResumeOptions& options, const Reporter& reporter,
                                             const std::function<Result<bool>()>& try_lock);

}  // namespace spool
