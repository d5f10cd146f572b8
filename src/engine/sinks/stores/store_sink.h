#pragma once
/// The sink of `consume --to-table` and `--to-file`.

#include <memory>

#include "backend/backend.h"
#include "engine/sources/topics/sink.h"

namespace spool {

/// Borrows both arguments. Fails if the options name no valid target.
[[nodiscard]] Result<std::unique_ptr<Sink>> make_store_sink(SinkContext& context, Backend& backend);

}  // namespace spool
