#pragma once
/// Takes the checkpoints of --resume jobs through `spool topics backup` and `topics restore`, so
/// that a job can continue where its restored topics end.
///
/// A running job keeps a copy of its checkpoint, called its mirror, in the log directory, and a
/// backup saves that copy. A restore writes it back as an offer, which the job's next run may
/// adopt. backend/resume/job_mirror.h says why that is safe, and backend/directory/job_offer.h has
/// the job's steps.

#include "engine/backup/opened_backup.h"
#include "store/job_files.h"

namespace spool::backup {

/// Reads the checkpoint of each job in a directory, and opens its file of results if it has one.
/// If a job has both an offer and a mirror, it reads the offer. A lack of permission for a job's
/// files is no failure, and sets SourceJob::denied.
[[nodiscard]] Result<SourceJobs> observe_jobs(const LogEnv& env);

/// Writes the files of the jobs that store into the snapshot's topics to the backup's staging
/// folder, and lists them in `next`, the new manifest. `next` must already have its partitions and
/// its kept topics, which are those that stay as an earlier backup saved them. A job that stores
/// into a kept topic keeps its earlier checkpoint too. Adds a warning to `said` for each checkpoint
/// of the snapshot that is unreadable or damaged.
[[nodiscard]] Result<void> stage_jobs(const Snapshot& snapshot, const LogEnv& backup,
                                      std::uint32_t mode, Manifest& next,
                                      std::vector<Diagnostic>& said);

/// Returns the IDs of the jobs that get an offer when the topics `restored` are restored. Such a
/// job stores into one of them. The backup must have all of the job's topics as they were at its
/// checkpoint, and each must be in `restored`, missing from `target`, or unchanged there. Adds to
/// `said` which jobs can continue and which cannot. `target` is null if the directory does not
/// exist yet.
[[nodiscard]] Result<std::vector<std::int64_t>> plan_offers(const OpenedBackup& backup,
                                                            const std::vector<TopicInfo>& restored,
                                                            Store* target,
                                                            std::vector<Diagnostic>& said);
/// Writes an offer for each of `jobs`, the result of plan_offers(), and first removes the offers
/// that earlier restores left for the topics `restored`. The offers are durable on return. Call it
/// before the topics become visible, so that no job finds a restored topic without its offer.
[[nodiscard]] Result<void> leave_offers(const OpenedBackup& backup,
                                        const std::vector<TopicInfo>& restored,
                                        const std::vector<std::int64_t>& jobs,
                                        const LogEnv& target);

}  // namespace spool::backup
