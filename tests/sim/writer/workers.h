#pragma once
/// consume and replay with --dead-letter: --stream and --pipe with programs that are slow, buffer,
/// greet, crash, hang and retire, and a plain replay whose target refuses large records.
///
/// Invariant: a stored result has the key of the record that it was made from. Unless the program
/// breaks the protocol, each record ends as one result or one dead letter, in order.

#include "schedule.h"

namespace spool::sim {

[[nodiscard]] Outcome run_workers(std::uint64_t seed, bool trace, const std::string& folder);

}  // namespace spool::sim
