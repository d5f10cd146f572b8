#pragma once
/// The checkpoints of jobs in backups and restores. backend/resume/job_mirror.h says why a job can
/// continue from a snapshot, and backend/directory/job_offer.h how it does.

#include "engine/backup/opened_backup.h"
#include "store/job_files.h"

namespace spool::backup {

/// One pass of a snapshot. A job's offer takes the place of its mirror.
[[nodiscard]] Result<SourceJobs> observe_jobs(const LogEnv& env);

/// Once `next` has its partitions and kept topics: stages the jobs and lists their files. A job of
/// a kept topic stays as `backup` has it.
[[nodiscard]] Result<void> stage_jobs(const Snapshot& snapshot, const LogEnv& backup,
                                      std::uint32_t mode, Manifest& next,
                                      std::vector<Diagnostic>& said);

/// The jobs that get an offer with these topics. `target` is null if it does not exist.
[[nodiscard]] Result<std::vector<std::int64_t>> plan_offers(const OpenedBackup& backup,
                                                            const std::vector<TopicInfo>& restored,
                                                            Store* target,
                                                            std::vector<Diagnostic>& said);
/// Before the topics appear. Removes earlier offers for them, and is durable on return.
[[nodiscard]] Result<void> leave_offers(const OpenedBackup& backup,
                                        const std::vector<TopicInfo>& restored,
                                        const std::vector<std::int64_t>& jobs,
                                        const LogEnv& target);

}  // namespace spool::backup
