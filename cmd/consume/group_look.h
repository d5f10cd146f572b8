#pragma once
/// The look that consume takes at a group's offsets before it reads, for --peek and for notices.

#include "backend/backend.h"
#include "engine/consume/subscription.h"

namespace spool {

/// In place of Subscription::discover().
[[nodiscard]] Result<void> discover_with_group(Backend& backend, Consumer& consumer,
                                               const ConsumeOptions& options,
                                               Subscription& subscription);

}  // namespace spool
