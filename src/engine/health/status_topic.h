#pragma once
/// Reads and writes the status topic, which has the latest report of each job with --name.
/// `groups status` reads it, and a job's ReportProcess writes it.
///
/// The first report creates `spool-status`, an ordinary compacted topic whose keys are the jobs'
/// names. It has small segments, so that it stays small even without a broker. If a cluster refuses
/// that config, the topic gets only cleanup.policy=compact.

#include <map>
#include <optional>
#include <string>

#include "backend/backend.h"
#include "base/reporter.h"
#include "engine/health/job_report.h"

namespace spool {

/// Returns the JSON of each job's last report by the job's name, without jobs whose last record is
/// a tombstone. The result is empty if the topic does not exist. In a directory, a damaged batch is
/// skipped with a warning.
[[nodiscard]] Result<std::map<std::string, std::string>> read_status_topic(
    Backend& backend, const Reporter& reporter);

/// Stores `report` under the key `name`, and creates the topic if that is missing. It first adds
/// the job's history, such as its last failure, from the previous report. `earlier` caches that
/// report: it is read from the topic if unset, and becomes the new report on success. A user who
/// may not read the topic can store a report only if its `last_result` is set or `earlier` is
/// cached.
///
/// Fails with Errc::kNotFound in a directory that has no topics yet. A restore or a joining node
/// needs an unused directory, and the status topic would make it look used.
[[nodiscard]] Result<void> store_job_report(Backend& backend, const std::string& name,
                                            JobReport report, std::optional<JobReport>& earlier);

}  // namespace spool
