#include "engine/stages/command/job_notices.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"

namespace spool {
namespace {

constexpr std::int64_t kSlowFrontMs = 10'000;

}  // namespace

void warn_of_vanished_failure(const RunnerContext& context, const QueuedJob& job) {
  context.reporter().warning(
      fmt::format("--pipe: the batch that ends at {} failed as a whole, but its parts succeeded "
                  "and are committed",
                  context.place(job.at, job.next() - 1)),
      {"if the command needs a header or earlier lines, their results are wrong"});
}

void report_slow_front(const RunnerContext& context, PartitionJobs& partition) {
  using Stage = QueuedJob::Stage;
  if (partition.jobs.empty() || partition.reported_slow_front ||
      steady_ms() - partition.front_ms < kSlowFrontMs)
    return;
  const QueuedJob& front = partition.jobs.front();
  if (partition.last_started <= front.serial || front.stage == Stage::kDone) return;
  const auto done = std::ranges::count(partition.jobs, Stage::kDone, &QueuedJob::stage);
  partition.reported_slow_front = done > 0;
  if (done > 0)
    context.reporter().event(
        fmt::format("{} has not finished for {} s, and holds up the commit of {} later job{}",
                    context.place(front.at, front.first()),
                    (steady_ms() - partition.front_ms) / 1000, done, done == 1 ? "" : "s"));
}

/// Without a saved position, the next run repeats everything anyway.
void warn_of_repeated_jobs(const RunnerContext& context, std::int64_t finished) {
  const JobOptions& options = context.rules.options;
  const bool resumes = options.commits() || (options.to && !context.rules.rerun_repeats);
  if (resumes && finished > 0)
    context.reporter().warning(
        fmt::format("-j: {} finished job{} will run again, because an earlier job is not committed",
                    finished, finished == 1 ? "" : "s"));
}

}  // namespace spool
