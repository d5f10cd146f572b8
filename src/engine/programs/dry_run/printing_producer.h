#pragma once
/// The Producer of --dry-run. It reads the configs of its topics, so that it refuses what the real
/// one would, and has no way to write to them.

#include <memory>

#include "backend/producer.h"
#include "runtime/engine_context.h"

namespace spool {

/// The backend's own producer, or with EngineContext::dry_run the printing one.
[[nodiscard]] Result<std::unique_ptr<Producer>> open_producer(Backend& backend,
                                                              const ProducerOptions& options,
                                                              const EngineContext& common);
/// Stands for a directory that only a real run would create. It has no topics.
[[nodiscard]] std::unique_ptr<Backend> uncreated_directory();

}  // namespace spool
