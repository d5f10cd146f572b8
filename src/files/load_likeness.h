#pragma once
/// Whether a checkpoint of another resume file has stored the files that a new job is about to
/// load.

#include "backend/resume/checkpoint.h"
#include "files/file_options.h"
#include "files/file_text.h"
#include "files/load_notes.h"

namespace spool {

/// For ResumeOptions::likeness. A file is the same if it has the same beginning,
/// and the same path or that of a rotation.
[[nodiscard]] JobLikeness likeness_of_load(const FileOptions& options, const LoadSettings& settings,
                                           const FileText::Decoding& decoding,
                                           const ResumeState& saved);

}  // namespace spool
