#pragma once
/// The wait for another run that has the same resume file.

#include <functional>

#include "backend/resume/resume_file.h"

namespace spool {

/// The Error::subject of a wait that has timed out.
inline constexpr const char* kResumeLockSubject = "resume lock";

/// Repeats `try_lock` until it gives true, and warns if that takes long. Errc::kTimeout after
/// ResumeOptions::timeout_ms, and Errc::kCancelled after a signal.
[[nodiscard]] Result<void> await_resume_lock(const ResumeOptions& options, const Reporter& reporter,
                                             const std::function<Result<bool>()>& try_lock);

}  // namespace spool
