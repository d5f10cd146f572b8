#pragma once
/// How a command that reads and prints comes to its end: what is said, and its status.

#include <cstdint>

#include "backend/consumer.h"
#include "cli/context.h"
#include "reading/consume_options.h"
#include "reading/printer.h"
#include "runtime/output.h"

namespace spool {

/// On a terminal: says why no record of these partitions was delivered, if that is so.
void explain_empty(const ConsumeOptions& options, const Common& common, const Printer& printer,
                   const std::vector<const Fetcher*>& logs);
/// On a terminal, after the records of -n: says so if filters have left out some of them.
void explain_filtered_tail(const Common& common);

/// For an output whose finish() was false.
[[nodiscard]] inline int report_unwritten(Output& output) {
  return report_unwritten(output.problem());
}

/// Says how often damage was passed over; nothing where it was not. `and_more`: one was just said,
/// and ended the reading: also how to go on behind it.
void say_damages(const ConsumeOptions& options, std::int64_t damages, bool and_more);

/// Where all that was read is printed, stored or committed, and nothing failed: a signal that came
/// ends the process, then damage, --timeout and --fail-empty have their status.
[[nodiscard]] int read_status(const ConsumeOptions& options, const Common& common,
                              std::int64_t damages, bool timed_out, std::int64_t records);

}  // namespace spool
