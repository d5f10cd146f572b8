#pragma once
/// Finds the checkpoint of a starting job, wherever its directory or cluster has it, and acts on
/// what backend/resume/checkpoint_choice.h decides.

#include "backend/resume/job_records_source.h"
#include "backend/resume/resume_file.h"

namespace spool {

// `target` is one of the job's topics, or empty if none is certain.

/// For a job that writes to the directory. The caller removes the spent offers. Errc::kConflict if
/// it is not clear whether the job is a new one.
[[nodiscard]] Result<FoundCheckpoint> find_checkpoint(Store& store, const std::string& target,
                                                      ResumeFile& file);
/// As ResumeOptions::locate_current.
[[nodiscard]] std::string locate_current_checkpoint(Store& store, const std::string& target,
                                                    const ResumeFile& file);

/// Whether the directory has a record that a transactional job has saved under this one's path.
[[nodiscard]] bool has_record_of_cluster_job(Store& store, const ResumeOptions& job);

// As the first two, for a job that writes through the cluster of the node at `root`.

/// Also removes the spent offers.
[[nodiscard]] Result<FoundCheckpoint> find_checkpoint_on_node(const Store::Options& options,
                                                              const std::string& root,
                                                              JobRecordsSource& records,
                                                              ResumeFile& file);
[[nodiscard]] std::string locate_current_on_node(const Store::Options& options,
                                                 const std::string& root, JobRecordsSource& records,
                                                 const ResumeFile& file);

}  // namespace spool
