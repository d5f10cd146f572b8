#pragma once
/// A replay's dead letters are with its source, and its checkpoint is with its target. So a restore
/// of only one of the two loses letters, or repeats them.

#include <optional>
#include <string>

#include "backend/backend.h"
#include "backend/resume/resume_file.h"

namespace spool {

/// The sum of the topic's log ends; 0 if it is missing.
[[nodiscard]] Result<std::uint64_t> dead_letters_end(Backend& source, const std::string& topic);

/// Before a replay reads. True if the user wants lost letters back, so that it must start over.
[[nodiscard]] Result<bool> check_dead_letters(ResumeFile& file, Backend& source,
                                              const std::optional<std::string>& topic,
                                              bool is_source_restored);

}  // namespace spool
