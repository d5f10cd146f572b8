#pragma once
/// How a command that reads and prints comes to its end: what is said, and its status.

#include <cstdint>

#include "backend/consumer.h"
#include "cli/context.h"
#include "engine/options/consume_options.h"
#include "engine/sources/topics/record_filter.h"
#include "runtime/output.h"

namespace spool {

/// Says why no record of these partitions was delivered, if that is so.
void explain_empty(const ConsumeOptions& options, const EngineContext& engine,
                   const RecordFilter& filter, const std::vector<const Fetcher*>& logs);

/// For an output whose finish() was false.
[[nodiscard]] inline int report_unwritten(Output& output) {
  return report_unwritten(output.problem());
}

/// Says how often damage was skipped, if at all. `and_more`: further damage has ended the reading.
void report_damages(std::int64_t damages, bool and_more);
/// The hint for damage that has ended the reading; empty if no option helps.
[[nodiscard]] std::string way_past_damage(const ConsumeOptions& options,
                                          const EngineContext& engine);

/// Where all that was read is printed, stored or committed, and nothing failed: a signal that came
/// ends the process, then damage, lost records, --timeout and --fail-empty have their status. Lost
/// records do not fail a run that reads from a saved position without `saves_position`, because
/// every such run would find them again.
[[nodiscard]] int read_status(const ConsumeOptions& options, const EngineContext& engine,
                              bool saves_position, std::int64_t damages, bool timed_out,
                              std::int64_t records, std::string_view awaited = "record");

}  // namespace spool
