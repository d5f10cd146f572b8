#pragma once
/// kJobsTopic as a directory has it. A standalone directory keeps its checkpoints in files, and a
/// cluster in that topic, so they are copied when a directory changes from one to the other.

#include "store/job_records.h"

namespace spool {

/// Empty if the directory has no replica of the topic.
[[nodiscard]] Result<ReplicatedJobs> read_jobs_topic(Store& store);

/// Before the directory begins a cluster as this node: saves each mirror and offer in the topic, so
/// that the other nodes know of it. Durable on return.
[[nodiscard]] Result<void> publish_job_files(Store& store, std::int32_t node,
                                             const Uuid& directory);

/// Before a node forgets its directory ID: makes a mirror of each checkpoint that it saved last, so
/// that those differ from the checkpoints of its former peers.
[[nodiscard]] Result<void> mirror_own_jobs(Store& store, const Uuid& directory);

}  // namespace spool
