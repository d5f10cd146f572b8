#pragma once
/// Whether a checkpoint of another resume file has stored the input that a new job is about to
/// load.

#include "backend/resume/checkpoint.h"
#include "engine/files/file_checkpoint.h"
#include "engine/files/file_options.h"
#include "engine/files/file_text.h"

namespace spool {

/// For ResumeOptions::likeness. A file is the same if it has the same beginning,
/// and the same path or that of a rotation.
[[nodiscard]] JobOverlap likeness_of_load(const FileOptions& options,
                                          const OptionSignature& settings,
                                          const FileText::Decoding& decoding,
                                          const ResumeState& saved);

/// Likewise, with the ResumeOptions::identity of a new job with --cursor-from. Only its command and
/// its options tell what such a job reads.
[[nodiscard]] JobOverlap likeness_of_cursor_job(const std::vector<SavedFact>& identity,
                                                const ResumeState& saved);

}  // namespace spool
