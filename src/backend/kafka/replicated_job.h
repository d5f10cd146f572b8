#pragma once
/// Lets a job that was started on a node's directory continue on another node.
///
/// Once a run knows that its resume file is the newest, it repeats each save in kJobsTopic before
/// it acts on it. So the topic has what a kill could have left in the file, and a machine that
/// returns with an old file does not overwrite it.

#include "backend/kafka/kafka_backend.h"
#include "backend/producer.h"
#include "store/brokers_file.h"
#include "store/job_records.h"

namespace spool {

/// The node whose directory a command has named.
struct LocalNode {
  std::string root;
  Store::Options options;
  std::function<bool()> has_quorum;
  /// For a cluster that has grown from a restore. True if the file must be opened again.
  std::function<Result<bool>(ResumeFile&)> adopt_offer;
};

struct Takeover {
  bool adopted = false;                     ///< the file must be opened again
  std::vector<std::int64_t> replaced = {};  ///< jobs of this directory that start over
};

/// For a job without a resume file: gives it the checkpoint of a lost node, if there is one.
/// Errc::kConflict if it is not clear whether the job is a new one.
[[nodiscard]] Result<Takeover> take_over_job(KafkaBackend& backend, const BrokersFile& known,
                                             ResumeFile& file);

/// Repeats all later saves. A refusal is reported once, but an outage fails the save.
void replicate_job(KafkaBackend& backend, const ProducerOptions& options,
                   const BrokersFile& cluster, ResumeFile& file,
                   std::vector<std::int64_t> replaced);

}  // namespace spool
