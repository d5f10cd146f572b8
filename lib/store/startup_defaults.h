#pragma once
/// `DIR/spool.defaults`: the defaults for retention and compaction that the last broker was started
/// with. They have no effect: a backup compares and names them, also after that broker has stopped.

#include "log/place.h"
#include "store/topic_config.h"

namespace spool {

inline constexpr const char* kStartupDefaultsFile = "spool.defaults";

/// Saves those of `defaults` that differ from the built-in ones, and removes the file if there are
/// none.
[[nodiscard]] Result<void> write_startup_defaults(const LogEnv& env, const TopicConfig& defaults);
/// Empty without the file. Errc::kCorrupt, Errc::kUnsupported.
[[nodiscard]] Result<TopicConfig> read_startup_defaults(const LogEnv& env);

}  // namespace spool
