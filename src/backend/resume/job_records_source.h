#pragma once
/// How a starting job reads kJobsTopic: from its directory, or through the cluster of a node.

#include "store/job_records.h"

namespace spool {

class JobRecordsSource {
 public:
  virtual ~JobRecordsSource() = default;
  /// Errc::kDenied if this user may not read them.
  [[nodiscard]] virtual Result<ReplicatedJobs> read() = 0;
  /// After read(). Errc::kNotFound for a missing topic.
  [[nodiscard]] virtual Result<std::optional<Uuid>> topic_id(const std::string& name) = 0;
  /// A cluster takes some seconds to notice that a machine has failed.
  [[nodiscard]] virtual bool node_answers(std::int32_t node) = 0;
};

/// The outcome of the search for a job's checkpoint.
struct FoundCheckpoint {
  bool adopted = false;                     ///< the resume file must be opened again
  std::vector<JobFileName> spent = {};      ///< offers that are to be removed
  std::vector<std::int64_t> replaced = {};  ///< this directory's earlier records of the job
};

/// For a diagnostic about Errc::kDenied.
inline constexpr const char* kJobsRightsHint =
    "allow this user to create, read and write the topic '__spool_jobs'";

}  // namespace spool
