#pragma once
/// The copies of resume files that a cluster keeps in a compacted topic. Each job has two keys: the
/// text that its file begins with, and the last update that was appended to that. spool-formats(5)
/// has the format.

#include <map>
#include <string>

#include "record/batch.h"
#include "store/job_files.h"

namespace spool {

inline constexpr const char* kJobsTopic = "__spool_jobs";

struct ReplicatedJob {
  // Where it was last saved.
  std::int32_t node = -1;
  Uuid directory;
  JobFile file;

  [[nodiscard]] std::string base_value() const;
};
using ReplicatedJobs = std::map<std::int64_t, ReplicatedJob>;

[[nodiscard]] TopicConfig jobs_topic_config();
[[nodiscard]] std::string job_base_key(std::int64_t job);
[[nodiscard]] std::string job_update_key(std::int64_t job);
/// What the values of updates to this base begin with.
[[nodiscard]] std::string job_update_head(std::string_view base_value);

/// Takes the batches of the topic in their order.
class JobRecords {
 public:
  [[nodiscard]] Result<void> add(const BatchView& batch);
  /// Errc::kCorrupt, Errc::kUnsupported.
  [[nodiscard]] Result<ReplicatedJobs> jobs() const;

 private:
  struct Values {
    std::string base;
    std::string update = {};
  };
  std::map<std::int64_t, Values> latest_;
};

}  // namespace spool
