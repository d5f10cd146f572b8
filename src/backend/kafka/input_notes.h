#pragma once
/// Notes on this machine what each job with --resume has stored in a cluster, so that a run whose
/// resume file is missing is refused as it would be in a log directory, which has mirrors for that.
///
/// A note repeats the text of the job's resume file, in the folder of the undo points. It is never
/// synced, so it can prove that input was stored, but no job can continue from it. Notes that
/// cannot be written or read are left out without a message.

#include <functional>

#include "backend/resume/resume_file.h"

namespace spool {

/// For a `file` that has no checkpoint. Errc::kConflict if a note shows that the job's input is in
/// its target, unless --resend-doubtful is given. `find_topic` asks the cluster.
[[nodiscard]] Result<void> check_input_notes(
    const std::string& folder, ResumeFile& file,
    const std::function<Result<TopicInfo>(const std::string&)>& find_topic);

/// Makes each later save of `file` update the job's note.
void keep_input_note(const std::string& folder, ResumeFile& file);

}  // namespace spool
