#pragma once
/// Connects the read loop of `consume` to a Runner, for --exec, --run, --pipe and --to. The sink
/// formats each record for the program, and has the results committed with the group's offsets
/// through a GroupTransaction. produce and replay use ProgramDriver instead.

#include <memory>

#include "engine/consume/sink.h"

namespace spool {

/// Returns the sink. Both arguments must outlive it. If the program fails or is retried in a
/// partition that has no committed offset yet, the sink commits the start offset, so that the group
/// shows lag. That does not apply to a trial run with -c that stores nothing.
[[nodiscard]] std::unique_ptr<Sink> make_runner_sink(SinkContext& context, Backend& backend);

}  // namespace spool
