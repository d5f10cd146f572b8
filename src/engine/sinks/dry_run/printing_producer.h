#pragma once
/// Provides the Producer of --dry-run, which prints records through DryRun instead of storing them.
/// It reads the configs of its topics, so that it refuses the records that a real producer would.
/// It has no way to write: a missing topic is only simulated, with the configs that it would get.

#include <atomic>
#include <memory>

#include "backend/producer.h"
#include "runtime/engine_context.h"

namespace spool {

/// Returns the backend's own producer, or the printing one if EngineContext::dry_run is set. A dry
/// run must not have ProducerOptions::resume, and never calls ProducerOptions::on_created.
[[nodiscard]] Result<std::unique_ptr<Producer>> open_producer(Backend& backend,
                                                              ProducerOptions options,
                                                              const EngineContext& engine);
/// Returns a producer that refuses the same records, but prints none. It finds its topics through
/// `target`, the producer of the real run, which it borrows.
[[nodiscard]] std::unique_ptr<Producer> open_validating_producer(Backend& backend, Producer& target,
                                                                 ProducerOptions options);
/// Returns such a producer for one topic, which another thread can use once that topic is open. It
/// then no longer asks `backend` or `target`. It fails once `is_cancelled` is set.
[[nodiscard]] std::unique_ptr<Producer> open_detached_producer(
    Backend& backend, Producer& target, ProducerOptions options,
    const std::atomic<bool>& is_cancelled);
/// Returns a Backend for a log directory that only a real run would create. It has no topics, and
/// asking it for a consumer, a producer or an admin gives Errc::kNotFound.
[[nodiscard]] std::unique_ptr<Backend> uncreated_directory();

}  // namespace spool
