#pragma once
/// `spool.security`: the users, ACLs and quotas of a directory. See spool-security(7).

#include "base/result.h"
#include "security/state.h"

namespace spool {
struct LogEnv;
}

namespace spool::security {

/// An empty state if none was ever stored. Errc::kCorrupt if the file is damaged, lost or of a
/// newer format. On a cluster member, this is the last state that the node applied.
[[nodiscard]] Result<State> read_state(const LogEnv& env);

/// Durable on return. The caller must have exclusive access to the directory.
[[nodiscard]] Result<void> write_state(const LogEnv& env, const State& state);

/// Changes a directory without a broker, under its locks; the store must be open for writing.
/// Errc::kServed if a broker is running, Errc::kConflict on a cluster member.
[[nodiscard]] Result<void> change_offline(const LogEnv& env, const Edit& edit);

}  // namespace spool::security
