#pragma once
/// What a job does and says once choose_checkpoint() has decided.

#include "backend/resume/checkpoint_choice.h"
#include "backend/resume/resume_file.h"

namespace spool {

/// For any action but kUseOffer. True if the file has adopted a checkpoint, and must be opened
/// again. A refusal is Errc::kConflict, unless --resend-doubtful starts a new job.
[[nodiscard]] Result<bool> act_on_choice(const CheckpointChoice& choice, ResumeFile& file);

/// For a job that starts from the beginning.
void warn_of_unused_offers(const CheckpointChoice& choice, const ResumeFile& file);

/// A hint for a file that does not match its target; empty if no better checkpoint was found.
[[nodiscard]] std::string way_to_current_checkpoint(const CheckpointSearch& search,
                                                    const ResumeFile& file);

}  // namespace spool
