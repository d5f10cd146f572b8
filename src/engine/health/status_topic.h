#pragma once
/// Reads and writes the status topic, which has the latest report of each job with --name.
/// `groups status` reads it, and a job's ReportProcess writes it.
///
/// The first report creates `spool-status`, an ordinary compacted topic whose keys are the jobs'
/// names. Only closed segments are compacted, so the topic gets a small segment.bytes. If a cluster
/// refuses that config, the topic gets only cleanup.policy=compact.

#include <map>
#include <optional>
#include <string>

#include "backend/backend.h"
#include "base/reporter.h"
#include "engine/health/job_report.h"

namespace spool {

/// Returns a map from each job's name to the JSON of its last report. A job whose last record is a
/// tombstone is left out. The map is empty if the topic does not exist. In a directory, a damaged
/// batch is skipped, with a warning to `reporter`.
[[nodiscard]] Result<std::map<std::string, std::string>> read_status_topic(
    Backend& backend, const Reporter& reporter);

/// Stores `report` for the job `name`, and creates the topic if it is missing. The job's history,
/// such as its last failure, is first copied from the previous report.
///
/// `earlier` caches the previous report, so pass the same variable to each call. If it is unset,
/// the report is read from the topic. If the user may not read the topic, the call fails, unless
/// `report.last_result` is set. On success, `earlier` becomes the stored report.
///
/// Fails with Errc::kNotFound in a directory that has no topics yet. A restore or a joining node
/// needs an unused directory, and the status topic would make it look used.
[[nodiscard]] Result<void> store_job_report(Backend& backend, const std::string& name,
                                            JobReport report, std::optional<JobReport>& earlier);

}  // namespace spool
