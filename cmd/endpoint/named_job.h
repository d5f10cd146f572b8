#pragma once
/// Wires --name, --expect-run and --expect-result to the reports of src/engine/health. Without
/// --name these functions do nothing.

#include <string>
#include <string_view>
#include <vector>

#include "endpoint/endpoint.h"
#include "engine/health/job_report.h"
#include "engine/options/consume_options.h"

namespace spool {

/// Call it before any thread is started. Errc::kUsage.
[[nodiscard]] Result<void> begin_named_job(std::string_view command, const Args& args,
                                           const Endpoint& endpoint);
/// Makes the errors name the job of a command line that cannot be parsed as a whole.
void name_misused_job(const CommandDef& command, const std::vector<std::string>& words);
/// After a usage error: reports that as a failed run, unless begin_named_job() has got so far, or
/// the mistake is in the options that say where. `words` follow the command's name.
void report_misused_job(const CommandDef& command, const std::vector<std::string>& words);
/// Once the options are read.
void describe_named_job(JobDescription job);
/// For --from-table: the server keeps so much log for the job's replication slot.
void set_named_job_slot(std::int64_t bytes);
/// Sends the last report. Further calls do nothing.
void end_named_job(int exit_status);

/// For consume and replay.
[[nodiscard]] JobDescription reading_job(const ConsumeOptions& options);
/// A file or a directory as a source or a target.
[[nodiscard]] std::string reported_path(const std::string& path);

}  // namespace spool
