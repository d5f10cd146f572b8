#pragma once
/// Runs the first pass of `spool produce` on all cores, for large uncompressed files of lines. Each
/// thread parses its own ranges of the files, which begin at the start of a line.
///
/// A thread does not know the earlier records, and may not ask the target, so it can reject a
/// record that the load would store. It never accepts one that the load would reject. So only a
/// success is a verdict. After anything else the pass runs on one thread, which also gives the
/// message.

#include "engine/produce/load_attempt.h"

namespace spool {

/// Returns true if all files of `options.input_ends` have only good records. False means that they
/// may not, or that the input or the options do not suit several threads.
[[nodiscard]] bool passes_parallel_check(Backend& backend, Producer& target,
                                         const ProduceOptions& options,
                                         const EngineContext& engine);

}  // namespace spool
