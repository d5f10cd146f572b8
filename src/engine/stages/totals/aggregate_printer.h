#pragma once
/// The Sink of a consume with $state and without --to. It saves nothing.

#include "engine/sources/topics/sink.h"

namespace spool {

[[nodiscard]] std::unique_ptr<Sink> make_aggregate_printer(SinkContext& context);

}  // namespace spool
