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

/// Checks for lost or repeated dead letters, by comparing dead_letters_end() with the value in the
/// resume `file`. `topic` is the value of --dead-letter, if that is given. `is_source_restored`
/// says that the source was restored since the last run; a restore of the target is known from
/// `file`. Returns true if the replay must copy everything again.
///
/// - If only the target was restored, it warns of dead letters that will repeat, and returns false.
/// - If the restored source has lost dead letters, it fails unless the user has chosen what to do.
///   --resend-doubtful gives true, and --skip-doubtful gives false.
[[nodiscard]] Result<bool> check_dead_letters(ResumeFile& file, Backend& source,
                                              const std::optional<std::string>& topic,
                                              bool is_source_restored);

}  // namespace spool
