#pragma once
/// What a starting job does with the checkpoint that a restore has left for it.
///
/// An offer and the restored logs are what a kill at the moment of the backup would have left. That
/// stays true, because the offer is durable before the topics appear, and the job removes it before
/// it stores a record. So adopting it twice does no harm, and a kill may interrupt these steps:
///
///   1. tell the user, and note the input that has to be read again;
///   2. put back the commit count and the results, and then the resume file;
///   3. write the mirror, which a backup ignores while there is an offer;
///   4. remove the offer.

#include "backend/resume/resume_file.h"

namespace spool {

/// Those of the job. `target` is one of its topics, or empty if none is certain.
[[nodiscard]] Result<std::vector<JobFileName>> find_job_offers(Store& store, const ResumeFile& file,
                                                               const std::string& target);
/// Steps 1 and 2, unless the file's own checkpoint is the better one. True if the file must be
/// opened again. Errc::kConflict if the job needs an offer that it cannot use.
[[nodiscard]] Result<bool> settle_offers(Store& store, ResumeFile& file,
                                         const std::vector<JobFileName>& offers);
/// For a job that is about to continue from its mirror: puts back the results that go with that.
[[nodiscard]] Result<void> adopt_mirrored_results(const LogEnv& env, const ResumeFile& file,
                                                  std::int64_t job);
/// As ResumeFile::refuse_copy(). A copy may continue in a directory that the job's topics were
/// restored into, or that was copied with it, unless the original writes there too. The file then
/// remembers this directory.
[[nodiscard]] Result<void> refuse_copy_unless_restored(const LogEnv& env, ResumeFile& file);
/// Step 4.
[[nodiscard]] Result<void> remove_offers(const LogEnv& env, const std::vector<JobFileName>& offers);
/// For a running job. Errc::kProducerLost if a restore has left an offer since its start.
[[nodiscard]] Result<void> check_no_offer(const LogEnv& env, const ResumeFile& file,
                                          const std::string& target);

}  // namespace spool
