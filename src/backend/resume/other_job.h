#pragma once
/// What the refusals share that stop a run because another resume file has, or had, its job. No
/// hint names that file: a run that reads other data would skip its own input with it, and would
/// move the other job's position.

#include <string>

#include "backend/resume/resume_file.h"

namespace spool {

/// The Error::subject of these refusals. Such a run is no job, so it must leave no file behind.
inline constexpr const char* kOtherJobSubject = "other job";

/// Returns the hint "if this is that job, run it in FOLDER", for a run with `options`. `other` is
/// the absolute path of that job's resume file.
[[nodiscard]] std::string other_job_hint(const ResumeOptions& options, const std::string& other);

/// Returns the error for a run whose resume file is a copy of `original`.
[[nodiscard]] Error copied_file_refusal(const ResumeOptions& options, const std::string& original);

}  // namespace spool
