#pragma once
/// Tells the user about jobs of --exec or --pipe --batch that are slow, doubtful or wasted. None of
/// this stops the runner, which decides when to call it.

#include <cstdint>

#include "engine/stages/command/partition_jobs.h"
#include "engine/stages/core/runner.h"

namespace spool {

/// Warns that a batch of --pipe has failed as a whole, but that all its parts have succeeded.
void warn_of_vanished_failure(const RunnerContext& context, const QueuedJob& job);
/// Reports the partition's first job once it has kept finished ones uncommitted for 10 seconds.
void report_slow_front(const RunnerContext& context, PartitionJobs& partition);
/// Warns that so many `finished` parallel jobs will run again, unless that is 0.
void warn_of_repeated_jobs(const RunnerContext& context, std::int64_t finished);

}  // namespace spool
