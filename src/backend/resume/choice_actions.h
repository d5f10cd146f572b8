#pragma once
/// Carries out what choose_checkpoint() has decided for a job whose --resume file is missing: it
/// adopts a checkpoint, warns, or refuses to start.

#include "backend/resume/checkpoint_choice.h"
#include "backend/resume/resume_file.h"

namespace spool {

/// Carries out `choice` for the job's empty resume file, `file`. The action must not be kUseOffer,
/// which the caller handles itself.
/// - Returns true if `file` has adopted the checkpoint of a cluster node that is down or was
///   replaced, or with --skip-doubtful its own. The file must then be opened again.
/// - Returns false if the job starts from the beginning.
/// - Fails with Errc::kConflict and kOtherJobSubject if the choice is not to start. With
/// --resend-doubtful, it returns
///   false instead.
[[nodiscard]] Result<bool> act_on_choice(const CheckpointChoice& choice, ResumeFile& file);

/// Warns of each restored checkpoint in `choice.unused`. Call it when a job starts from the
/// beginning, because such a checkpoint may be this job's own, saved under another path.
void warn_of_unused_offers(const CheckpointChoice& choice, const ResumeFile& file);

/// Returns a hint for a resume file that exists, but does not match its target. The hint says where
/// the job's current checkpoint is and how to use it. It is empty if no better checkpoint was
/// found.
[[nodiscard]] std::string way_to_current_checkpoint(const CheckpointSearch& search,
                                                    const ResumeFile& file);

}  // namespace spool
