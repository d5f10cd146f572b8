#pragma once
/// How consume gives its records to a Runner: with --exec, --pipe or --to.

#include <memory>

#include "engine/consume/sink.h"

namespace spool {

[[nodiscard]] std::unique_ptr<Sink> make_runner_sink(SinkContext& context, Backend& backend);

}  // namespace spool
