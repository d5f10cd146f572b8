#pragma once
/// The name of a job's line for a topic in `spool.receipts`.
///
/// Under one key, a receipt grows with every record. Where that ends, because a loss was accepted
/// or the line cannot be written, the resume file retires the key.

#include "backend/resume_file.h"

namespace spool {

// Any thread may call these. `job` is directory_job().
[[nodiscard]] std::string receipt_key(ResumeFile& file, std::int64_t job, const std::string& topic);
/// From the next checkpoint on.
void retire_receipt(ResumeFile& file, std::int64_t job, const std::string& topic);

}  // namespace spool
