#pragma once
/// Decides whether a new job of `spool produce --resume` is about to load input that the job of
/// another resume file has already stored, as after a typo in the resume file's name. The command
/// passes these functions to the backend in its ResumeOptions. `saved` is the other job's state.

#include "backend/resume/checkpoint.h"
#include "engine/files/file_checkpoint.h"
#include "engine/files/file_options.h"
#include "engine/files/file_text.h"

namespace spool {

/// Compares a job that loads files. The input overlaps if the arguments match a file that begins
/// with the same text as one that the other job has begun, and has its path or a name that extends
/// it, as a rotation does. One such file is enough, and an unreadable file does not count. The
/// result is then kSameOptions if all three groups of `signature` match, or else kSameInput.
/// Otherwise, or if the saved notes are not those of a file load, it is kOtherInput.
[[nodiscard]] JobOverlap overlap_of_load(const FileOptions& options,
                                         const OptionSignature& signature,
                                         const FileText::Decoding& decoding,
                                         const ResumeState& saved);

/// Compares a job with --cursor-from. Only its command and options, which are in `identity`, tell
/// what it reads. Returns kSameOptions if they match and the other job has stored a record, or else
/// kOtherInput. Older releases saved no options, and then the command alone decides.
[[nodiscard]] JobOverlap overlap_of_cursor_job(const std::vector<SavedFact>& identity,
                                               const ResumeState& saved);

}  // namespace spool
