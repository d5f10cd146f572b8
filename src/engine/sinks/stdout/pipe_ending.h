#pragma once
/// How a run of consume ends if it commits what it prints to a pipe.

#include <cstdint>

#include "engine/sources/topics/sink.h"

namespace spool {

/// Waits while the downstream process drains the pipe, and returns the records that do not count.
/// `at_end` says that the last record counts once it is read. `stalled_ms` receives how long the
/// process has read nothing.
[[nodiscard]] std::int64_t await_pipe_reader(SinkContext& context, bool at_end,
                                             std::int64_t& stalled_ms);

/// Says how far the commits go, if the reader of the pipe has left before its end of file.
/// `cut_short` says that it has not read all the output, so that the next run repeats records.
void explain_early_exit(SinkContext& context, bool cut_short);

}  // namespace spool
