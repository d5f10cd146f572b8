#pragma once
/// Lets a job that was started on a node's directory continue on another node.
///
/// Once a run knows that its resume file is the newest, it repeats each save in kJobsTopic before
/// it acts on it. So the topic has what a kill could have left in the file, and a machine that
/// returns with an old file does not overwrite it.
///
/// The saves are outside the job's transactions, because a dead job's open transaction would hide
/// the checkpoints of others. Group metadata is too small for them.

#include "backend/kafka/kafka_backend.h"
#include "backend/producer.h"
#include "backend/resume/job_records_source.h"
#include "store/brokers_file.h"

namespace spool {

/// The node whose directory a command has named.
struct LocalNode {
  std::string root;
  Store::Options options;
  // As in backend/directory/job_finder.h.
  std::function<Result<FoundCheckpoint>(JobRecordsSource&, ResumeFile&)> find_checkpoint;
  std::function<std::string(JobRecordsSource&, const ResumeFile&)> locate_current;
};

/// Each call of read() opens a connection.
[[nodiscard]] std::unique_ptr<JobRecordsSource> cluster_job_records(KafkaBackend& backend);

/// Repeats all later saves. An outage fails the save. After a refusal, the run warns, and keeps a
/// mirror in the node's directory instead.
void replicate_job(KafkaBackend& backend, const ProducerOptions& options,
                   const BrokersFile& cluster, ResumeFile& file,
                   std::vector<std::int64_t> replaced);

}  // namespace spool
