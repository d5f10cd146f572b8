#pragma once
/// Reads the options of replay, and checks them against each other before anything is read.

#include "cli/options.h"
#include "engine/replay/replay_options.h"

namespace spool {

/// Errc::kUsage.
[[nodiscard]] Result<ReplayOptions> read_replay_options(const Args& args, TimestampMs now);

}  // namespace spool
