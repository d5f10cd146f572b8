#pragma once
/// Reads and writes the topic that has the reports of named jobs.
///
/// The first report creates `spool-status`, an ordinary compacted topic whose keys are the jobs'
/// names. It stays small without a broker too. If a cluster refuses its configs, the topic gets
/// only cleanup.policy=compact. A directory without topics gets no report, because a restore or a
/// joining node would then find it in use.

#include <map>
#include <optional>
#include <string>

#include "backend/backend.h"
#include "base/reporter.h"
#include "engine/health/job_report.h"

namespace spool {

/// The last value of each key that has no tombstone; empty if the topic does not exist.
[[nodiscard]] Result<std::map<std::string, std::string>> read_status_topic(
    Backend& backend, const Reporter& reporter);

/// Completes the report from `earlier`, which it reads if it has none, and stores it. Then
/// `earlier` is that report. Creates the topic if it is missing, but not in a directory without
/// topics.
[[nodiscard]] Result<void> store_job_report(Backend& backend, const std::string& name,
                                            JobReport report, std::optional<JobReport>& earlier);

}  // namespace spool
