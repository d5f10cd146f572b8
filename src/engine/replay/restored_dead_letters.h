#pragma once
/// Checks a replay's dead letters after a restore from a backup. The dead-letter topic is with the
/// source, and the checkpoint is with the target. So restoring only the source loses dead letters,
/// and restoring only the target repeats them. ReplaySources::open() makes the check.

#include <optional>
#include <string>

#include "backend/backend.h"
#include "backend/resume/resume_file.h"

namespace spool {

/// Returns the sum of the topic's log end offsets, or 0 if the topic does not exist.
[[nodiscard]] Result<std::uint64_t> dead_letters_end(Backend& source, const std::string& topic);

/// Checks for lost or repeated dead letters if either side was restored, by comparing
/// dead_letters_end() with the value in the resume file. `topic` is the value of --dead-letter.
/// Returns whether the replay must start over.
///
/// If dead letters will be repeated, it warns and returns false. If some were lost, it returns true
/// with --resend-doubtful, returns false with --skip-doubtful, and otherwise fails.
[[nodiscard]] Result<bool> check_dead_letters(ResumeFile& file, Backend& source,
                                              const std::optional<std::string>& topic,
                                              bool is_source_restored);

}  // namespace spool
