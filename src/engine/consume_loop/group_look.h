#pragma once
/// The look that consume takes at a group's offsets before it reads, for --peek and for notices.

#include "backend/backend.h"
#include "engine/sources/topics/sink.h"

namespace spool {

/// Call it in place of Subscription::discover(). `is_attended` says that a person runs the command.
[[nodiscard]] Result<void> discover_with_group(Backend& backend, Consumer& consumer,
                                               SinkContext& context, bool is_attended);

}  // namespace spool
