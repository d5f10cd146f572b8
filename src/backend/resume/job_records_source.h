#pragma once
/// The interface through which a starting job with --resume looks for its checkpoint in kJobsTopic
/// (__spool_jobs), where the nodes of a cluster keep copies of resume files. One implementation
/// reads that topic from the log directory, and another from the running cluster.

#include "store/job_records.h"

namespace spool {

class JobRecordsSource {
 public:
  virtual ~JobRecordsSource() = default;
  /// Returns the saved copy of each job. Fails with Errc::kDenied if this user may not read them,
  /// or if the native client cannot be used.
  [[nodiscard]] virtual Result<ReplicatedJobs> read() = 0;
  /// Returns a topic's current ID, or nullopt if the ID is not known. Fails with Errc::kNotFound if
  /// the topic is missing. Call read() first.
  [[nodiscard]] virtual Result<std::optional<Uuid>> topic_id(const std::string& name) = 0;
  /// Returns whether the node with this ID answers now. The metadata cannot tell, because a cluster
  /// takes some seconds to notice a failed machine. The implementation for a log directory cannot
  /// reach other nodes, and always returns true.
  [[nodiscard]] virtual bool node_answers(std::int32_t node) = 0;
};

/// The outcome of the search for a job's checkpoint.
struct FoundCheckpoint {
  bool adopted = false;  ///< The resume file has adopted a copy, and must be opened again.
  /// The offers (copies from a restored backup) that the caller must now remove.
  std::vector<JobFileName> spent = {};
  /// The job IDs of the copies in kJobsTopic that this job supersedes. This node saved them earlier
  /// for the same resume path.
  std::vector<std::int64_t> replaced = {};
};

/// The hint for a diagnostic about Errc::kDenied on kJobsTopic.
inline constexpr const char* kJobsRightsHint =
    "allow this user to create, read and write the topic '__spool_jobs'";

}  // namespace spool
