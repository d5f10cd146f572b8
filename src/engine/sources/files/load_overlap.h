#pragma once
/// Decides whether a new job of `spool produce --resume` is about to load input that the job of
/// another resume file has already stored, as after a typo in the resume file's name. The command
/// passes these functions to the backend in its ResumeOptions. `saved` is the other job's state.

#include "backend/job_definition.h"
#include "backend/resume/checkpoint.h"
#include "engine/sources/files/file_checkpoint.h"
#include "engine/sources/files/file_options.h"
#include "engine/sources/files/file_text.h"

namespace spool {

/// Compares a new job that loads files with the other job. `options`, `signature` and `decoding`
/// are the new job's. The two share input if a file that the new job's arguments match begins with
/// all the text that the other job has stored from a file, and that text has a record. The
/// arguments must match the path of that file too, unless the new job's file is named as its
/// rotation. A rotation beside a matched log counts as a matched file.
///
/// Returns kOtherInput if there is no such file, or the other job does not load files. Otherwise
/// returns kSameOptions if the two jobs split, select and shape records with the same options, and
/// kSameInput if they do not.
[[nodiscard]] JobOverlap overlap_of_load(const FileOptions& options,
                                         const OptionSignature& signature,
                                         const FileText::Decoding& decoding,
                                         const ResumeState& saved);

/// Compares a new job that reads a command's output (--cursor-from) with the other job. The command
/// and the options are all that tells what such a job reads. Returns kSameOptions if they match the
/// saved ones and the other job has stored a record, or else kOtherInput.
[[nodiscard]] JobOverlap overlap_of_cursor_job(const JobDefinition& job, const ResumeState& saved);

}  // namespace spool
