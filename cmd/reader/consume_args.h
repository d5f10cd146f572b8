#pragma once
/// Reads the options that consume and replay share.

#include "cli/options.h"
#include "engine/options/consume_options.h"

namespace spool {

/// Errc::kUsage.
[[nodiscard]] Result<ConsumeOptions> read_consume_options(const Args& args, TimestampMs now);
/// The part of them that produce has too.
[[nodiscard]] Result<void> read_value_filters(const Args& args, FilterOptions& out);

}  // namespace spool
